package consensus

import (
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/raft"
)

// reads is the record of a replica's reads.
type reads struct {
	// newest is the ID of the newest read, which the shell requested at newestAt.
	newest   uint64
	newestAt time.Duration
	// requests are this run's requests for a read index in the newest term, and earlier are the
	// requests of the replica's earlier runs.
	requests requestRange
	earlier  []requestRange
}

// requestRange spans the numbers of the requests that one run of a replica sent in a term.
type requestRange struct{ term, first, last uint64 }

// all returns the requests that a later run could repeat.
func (s *reads) all() []requestRange {
	all := slices.DeleteFunc(s.earlier, func(q requestRange) bool { return q.term < s.requests.term })
	if s.requests.term == 0 {
		return all
	}
	return append(all, s.requests)
}

// checkReadRequest checks that a follower never uses the number of a request twice in a term, even
// after a restart. It would take the late response to the first request for that to the second.
func (r *replica) checkReadRequest(m *raft.Message) {
	s := &r.reads
	covers := func(q requestRange) bool { return q.term == m.Term && q.first <= m.Round && m.Round <= q.last }
	if covers(s.requests) || slices.ContainsFunc(s.earlier, covers) {
		r.broken("read-request-reused", "requests a read index under number %d for the second time in term %d", m.Round, m.Term)
	}
	if s.requests.term != m.Term {
		s.requests = requestRange{term: m.Term, first: m.Round}
	}
	s.requests.last = m.Round
}

// checkLeaseRead checks that a read that is granted by a read lease arrived before the lease ended,
// by the node's clock and not by an earlier reading of it. The oracle for leadership checks that
// the end of the lease is correct.
func (r *replica) checkLeaseRead(e *raft.Event) {
	if !e.Lease || r.core == nil || !slices.Contains(e.ReadIDs, r.reads.newest) {
		return
	}
	if late := r.reads.newestAt - r.core.LeaseEnd(); late >= 0 {
		r.broken("read-after-lease", "grants a read by its read lease, which ended %v before the read arrived", late)
	}
}
