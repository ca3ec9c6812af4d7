package inprocess

import (
	"sync"

	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// atlas forbids the faults and changes that no correct cluster survives (INP-2). It knows which
// nodes have lost their data or stay down, and which nodes may be voters.
type atlas struct {
	mu    sync.Mutex
	nodes []standing
}

// standing is what the atlas knows about one node.
type standing struct {
	// lost counts the reasons why the node's data does not count.
	lost int
	// voter is the result of the last finished change. leaving and entering count the unfinished
	// changes, each of which may take effect at any later time, or never.
	voter             bool
	leaving, entering int
}

func newAtlas(p *plan.Plan) *atlas {
	a := &atlas{nodes: make([]standing, p.Machines()+1)}
	for number := 1; number <= p.Nodes; number++ {
		a.nodes[number].voter = true
	}
	for _, number := range p.StayDead {
		a.nodes[number].lost++
	}
	return a
}

// try changes the standing of a node, unless the nodes that are certainly intact voters would no
// longer outnumber the lost nodes that may be voters.
func (a *atlas) try(number int, change func(*standing)) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	before, margin := a.nodes[number], 0
	change(&a.nodes[number])
	for _, s := range a.nodes {
		switch {
		case s.lost == 0 && s.voter && s.leaving == 0:
			margin++
		case s.lost > 0 && (s.voter || s.entering > 0):
			margin--
		}
	}
	if margin <= 0 {
		a.nodes[number] = before
	}
	return margin > 0
}

// record changes the standing of a node in a way that cannot make the cluster less safe.
func (a *atlas) record(number int, change func(*standing)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change(&a.nodes[number])
}

// lose records that a node may lose its data, and reports whether that is permitted.
func (a *atlas) lose(number int) bool { return a.try(number, func(s *standing) { s.lost++ }) }

// spare undoes lose.
func (a *atlas) spare(number int) { a.record(number, func(s *standing) { s.lost-- }) }

// begin records that a node may become a voter or stop being one, and reports whether that is
// permitted.
func (a *atlas) begin(number int, voter bool) bool {
	return a.try(number, func(s *standing) { *s.pending(voter)++ })
}

// finish records that a change from begin is done.
func (a *atlas) finish(number int, voter bool) {
	a.record(number, func(s *standing) {
		*s.pending(voter)--
		s.voter = voter
	})
}

func (s *standing) pending(voter bool) *int {
	if voter {
		return &s.entering
	}
	return &s.leaving
}
