package health

// probeSlack is how far a probe may stay below the free space, since it writes in large pieces.
const probeSlack = 2 << 20

// Quota is what a probe has found out about a file system whose writes fail before statfs shows it
// to be full. The zero value trusts statfs.
type Quota struct {
	// Found is set if the probe could write much less than statfs had promised.
	Found bool
	// room is what the probe could write, and reported is the free space that statfs showed then.
	room, reported uint64
}

// Probed returns the quota after a probe that could write room of the wanted bytes.
//
// A probe never lowers the room below a known quota, which Writable does by itself. It may have met
// the file of the previous probe, since btrfs takes many seconds to release a deleted file.
func (q Quota) Probed(room, wanted, reported uint64) Quota {
	if q.Found && room < min(wanted, q.Writable(reported)) {
		return q
	}
	// A disk that is simply full needs no probes. File systems need some space for themselves.
	found := room < wanted && reported > room+room/8+probeSlack
	return Quota{Found: found, room: room, reported: reported}
}

// Writable returns how much of the reported free space can be written. What the file system has
// lost since the probe counts against the quota. What it has gained may belong to someone else.
func (q Quota) Writable(reported uint64) uint64 {
	if !q.Found {
		return reported
	}
	taken := q.reported - min(q.reported, reported)
	return min(reported, q.room-min(q.room, taken))
}
