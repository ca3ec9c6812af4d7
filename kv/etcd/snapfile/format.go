package snapfile

import (
	"cmp"
	"encoding/binary"
	"fmt"
)

const (
	keyBucket   = "key"
	leaseBucket = "lease"
	metaBucket  = "meta"
)

// otherBuckets stay empty in a new file. `etcdutl snapshot restore` fills some of them.
var otherBuckets = []string{"alarm", "auth", "authRoles", "authUsers", "cluster", "members", "members_removed"}

// compactionMarks are the keys in metaBucket whose values are the position of the last compaction.
var compactionMarks = []string{"scheduledCompactRev", "finishedCompactRev"}

// HeaderSize is the number of bytes that IsSnapshot needs.
const HeaderSize = 20

// IsSnapshot reports whether a file with this beginning is a bbolt database, as a snapshot is.
func IsSnapshot(head []byte) bool {
	return len(head) >= HeaderSize && binary.NativeEndian.Uint32(head[pageHeaderSize:]) == boltMagic
}

// position is the key of a record in keyBucket.
type position struct {
	revision int64
	// sub orders the changes of one revision.
	sub       int64
	tombstone bool
}

// positionSize is the size of an encoded position, without the suffix of a tombstone.
const positionSize = 8 + 1 + 8

func (p position) encode() []byte {
	b := make([]byte, 0, positionSize+1)
	b = binary.BigEndian.AppendUint64(b, uint64(p.revision))
	b = append(b, '_')
	b = binary.BigEndian.AppendUint64(b, uint64(p.sub))
	if p.tombstone {
		b = append(b, 't')
	}
	return b
}

func decodePosition(b []byte) (position, error) {
	tombstone := len(b) == positionSize+1 && b[positionSize] == 't'
	if len(b) != positionSize && !tombstone || b[8] != '_' {
		return position{}, fmt.Errorf("%w: %.40x is not a revision", ErrDamaged, b)
	}
	return position{int64(binary.BigEndian.Uint64(b)), int64(binary.BigEndian.Uint64(b[9:])), tombstone}, nil
}

func (p position) compare(o position) int {
	return cmp.Or(cmp.Compare(p.revision, o.revision), cmp.Compare(p.sub, o.sub))
}

// Progress is told how much of a step is done, in bytes. total is 0 if it is unknown.
type Progress func(step string, done, total int64)

func (p Progress) report(step string, done, total int64) {
	if p != nil {
		p(step, done, total)
	}
}
