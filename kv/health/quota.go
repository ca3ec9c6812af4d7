package health

// probeSlack is how far a probe may stay below the free space, since it writes in large pieces.
const probeSlack = 2 << 20

// DiskState has the free space that statfs reports, and the size of the node's own files.
type DiskState struct{ Reported, Own uint64 }

// Quota is what a probe has found out about a file system whose writes fail before statfs shows it
// to be full. The zero value trusts statfs.
type Quota struct {
	// Found is set if the probe could write much less than statfs had promised.
	Found bool
	// room is what the probe could write, and probed is the state of the disk after that.
	room   uint64
	probed DiskState
	// doubted is set if the last probe found less room, and was not believed.
	doubted bool
}

// Probed returns the quota after a probe that could write room of the wanted bytes.
//
// It takes two probes in a row to lower the room below a known quota. The first may have met the
// file of the probe before it, since btrfs can take seconds to release a deleted file.
func (q Quota) Probed(room, wanted uint64, disk DiskState) Quota {
	if q.Found && !q.doubted && room < min(wanted, q.Writable(disk)) {
		q.doubted = true
		return q
	}
	// A disk that is simply full needs no probes. File systems need some space for themselves.
	found := room < wanted && disk.Reported > room+room/8+probeSlack
	return Quota{Found: found, room: room, probed: disk}
}

// Writable returns how much of the reported free space can be written. Only the growth of the
// node's own files since the probe counts against the quota. The file system also loses space to
// other users, and btrfs to large chunks for its metadata.
func (q Quota) Writable(disk DiskState) uint64 {
	if !q.Found {
		return disk.Reported
	}
	taken := disk.Own - min(disk.Own, q.probed.Own)
	return min(disk.Reported, q.room-min(q.room, taken))
}
