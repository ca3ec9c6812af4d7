package machine

// KeyspaceSize returns the bytes of a keyspace's keys and values, and those of its history.
func (m *Machine) KeyspaceSize(name []byte) (live, history int64) { return m.keyspaces.Size(name) }
