package machine

import (
	"slices"

	"github.com/holdfastdb/holdfast/kv/kvop"
)

// maxUnindexedOps is the number of operations up to which a search is cheaper than an index.
const maxUnindexedOps = 16

// opIndex finds the earlier operations on a key or a lease in a large command (MACH-31). It is
// filled on demand, because evaluation may still change the later operations.
type opIndex struct {
	// positions covers the first indexed operations.
	positions map[opTopic][]int
	indexed   int
}

// opTopic selects the writes of a key, or the operations of one kind on a lease.
type opTopic struct {
	key string
	// setsExpiry leaves out the writes that preserve the key's TTL.
	setsExpiry bool

	kind  kvop.Kind
	lease uint64
}

// withIndex returns operations that are going to be searched. The result is not safe for concurrent
// use.
func withIndex(ops []kvop.Op, results []OpResult) evaluated {
	e := evaluated{ops: ops, results: results}
	if len(ops) > maxUnindexedOps {
		e.index = &opIndex{}
	}
	return e
}

// last returns the position of the last operation of e on a topic, or -1.
func (x *opIndex) last(e evaluated, topic opTopic) int {
	if x.positions == nil {
		x.positions = map[opTopic][]int{}
	}
	add := func(t opTopic) { x.positions[t] = append(x.positions[t], x.indexed) }
	for ; x.indexed < len(e.ops); x.indexed++ {
		switch op := &e.ops[x.indexed]; {
		case e.effect(x.indexed) == updatesLease:
			add(opTopic{kind: op.Kind, lease: op.Lease})
		case e.writes(x.indexed):
			key := string(op.Key)
			add(opTopic{key: key})
			if !op.Expiry {
				add(opTopic{key: key, setsExpiry: true})
			}
		}
	}
	positions := x.positions[topic]
	n, _ := slices.BinarySearch(positions, len(e.ops))
	if n == 0 {
		return -1
	}
	return positions[n-1]
}

// searchStart returns the position at which a backward search for a write of a key begins.
func (e evaluated) searchStart(key []byte, setsExpiry bool) int {
	if e.index == nil {
		return len(e.ops) - 1
	}
	return e.index.last(e, opTopic{key: string(key), setsExpiry: setsExpiry})
}

// lastOnLease returns the position of the last grant, renewal or revocation of a lease, or -1.
func (e evaluated) lastOnLease(kind kvop.Kind, id uint64) int {
	if e.index != nil {
		return e.index.last(e, opTopic{kind: kind, lease: id})
	}
	for i := len(e.ops) - 1; i >= 0; i-- {
		if e.ops[i].Kind == kind && e.ops[i].Lease == id {
			return i
		}
	}
	return -1
}
