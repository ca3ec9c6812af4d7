package raft

// disk is what one replica's shell made durable, and what is in flight there.
type disk struct {
	simDisk
	pending []Persist
}

func newDisk(state HardState, entries []Entry) *disk {
	return &disk{simDisk: simDisk{State: state, Entries: entries}}
}

func (d *disk) at(index uint64) Entry { return d.Entries[index-d.Mark.Index-1] }

// restored leaves the first half of the log out of the tail, so that the replica must fetch it.
func (d *disk) restored(applied uint64) Restored {
	s := d.simDisk.restored(applied)
	s.Tail = s.Tail[len(s.Tail)/2:]
	return s
}
