package raftcheck

import (
	"slices"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/interp"
)

// BeginList is like BeginRead for a list, which gets its read index from a cut that begins later.
func (r *Replica) BeginList() Read {
	if !r.active() {
		return Read{}
	}
	number := r.begin()
	r.reads.lists = append(r.reads.lists, number)
	return Read{r, number}
}

// Cut is the read of a cut in one group. Its read index is the commit index at its beginning, even
// if the core grants a later one (NODE-26). The zero value is a cut that is not checked.
type Cut struct {
	Read
	index uint64
}

// BeginCut reports that a cut notes the commit index of the replica. Serve or End must follow,
// unless the node crashes.
func (r *Replica) BeginCut() Cut {
	if !r.active() {
		return Cut{}
	}
	number := r.begin()
	r.reads.cuts = append(r.reads.cuts, number)
	return Cut{Read{r, number}, r.group.committedAt(number)}
}

// Show reports that a page shows the state at an index. A later index would do for one group, but
// the groups of a cut must show the same instant.
func (c Cut) Show(index uint64) {
	if c.replica != nil && index != c.index {
		c.replica.reject("State/cut", "shows entry %d in a cut, but its commit index in raft.spec was %d when the cut began", index, c.index)
	}
}

// committedAt returns the index up to which the leader had committed when a read began.
func (g *Group) committedAt(read interp.Value) uint64 {
	return g.logs.length(g.get(varReadFloor, read))
}

// grantCuts grants the cuts that began before a read that the core grants, since the same quorum
// confirms them. It passes their indexes on to the lists that began before them. A cut of an
// earlier term gets no grant.
func (r *Replica) grantCuts(granted interp.Value, e *raft.Event) {
	g, s := r.group, &r.reads
	s.cuts = slices.DeleteFunc(s.cuts, func(cut interp.Value) bool {
		if cut > granted || g.get(varReadTerm, cut) != r.get(varCurrentTerm) {
			return false
		}
		index := g.committedAt(cut)
		r.grant([]coreRead{{number: cut}}, index, e)
		r.take(stepAcceptReadIndex, cut, cut, interp.Value(index))
		for ; len(s.lists) > 0 && s.lists[0] < cut; s.lists = s.lists[1:] {
			r.take(stepAcceptReadIndex, s.lists[0], cut, interp.Value(index))
		}
		return true
	})
}
