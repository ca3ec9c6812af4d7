package machine

// WriteBlocked reports whether a prepared transaction reads or writes the key, so that a write to
// it would have to wait.
func (m *Machine) WriteBlocked(key []byte) bool { return m.participant.locks.isLocked(key) }
