package plan

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/attack/nemesis"
)

// Stall takes the processor from one goroutine. Computing takes no virtual time, so without stalls
// no packet and no timer could come between two critical sections.
type Stall struct {
	Node uint64
	// Place names a place in the code. Of the goroutines that get there more than Delay after the
	// Edge, the stall lets Skip pass, and hits the next one.
	Place string
	Edge  Edge
	Delay time.Duration
	Skip  int
	For   time.Duration
	// Began and Stack say when and where the stall has happened. They have no effect on a run.
	Began time.Duration
	Stack []string
}

// Edge is the beginning or the end of a step. The zero value is the end of Calm. A step may have to
// wait for the cluster, and its stalls then wait with it.
type Edge struct {
	// Step counts from 1.
	Step int
	End  bool
}

// in returns the time of the edge in a run, or 0 if it has not occurred.
func (e Edge) in(faults []Fault) time.Duration {
	switch {
	case e.Step < 1 || e.Step > len(faults):
		return Calm
	case e.End:
		return faults[e.Step-1].Ended
	}
	return faults[e.Step-1].Began
}

// Place is a place in the code at which goroutines synchronize.
type Place struct {
	Name string
	// nodes has the state of each node that has been there, by its ID.
	nodes []attention
}

// Chances are the probabilities of a stall at each kind of place.
type Chances struct{ Cold, Idle, Busy float64 }

// attention keeps the places that a node passes all the time from getting all stalls. Races hide in
// code that runs rarely, such as that of an election, so each visit to a rare place has its chance.
// A busy place has a smaller one, and then rests for a while, or until a fault begins or ends.
type attention struct {
	visits  int
	visited time.Duration
	// rareVisits counts the visits since rareSince, which is the end of a time without any. It is 0
	// once the place is busy.
	rareVisits int
	rareSince  time.Duration
	// restUntil holds for as long as Staller.changes has the same value.
	restUntil time.Duration
	changes   int
}

const (
	// A place is rare if the node has not been there for rareAfter. It remains so for a few visits,
	// since a node often starts a goroutine for each of its peers.
	rareAfter     = time.Second
	maxRareVisits = 4
	// A rare place is cold until the node has been there so often, and merely idle after that.
	maxColdVisits = 40
	// meanRest is the mean time between two chances at a busy place.
	meanRest = 10 * time.Second
	// stallRange is the ratio of the longest stall of a plan to the shortest.
	stallRange = 100
	// stallShare is the inverse of the share of the time that stalls may cover (SIMPLAN-4). It is
	// for all nodes together, or those of a majority could stall in turn and never elect a leader.
	stallShare = 3
)

// visit reports whether a visit has a chance of a stall. It also describes the visit as a Stall
// does: it is the first one after the time due, apart from skip others.
func (a *attention) visit(now, changed time.Duration, changes int) (due time.Duration, skip int, isDue bool) {
	previous := a.visited
	a.visited = now
	a.visits++
	switch {
	case now <= changed:
		a.rareVisits = 0
		return 0, 0, false
	case now-previous > rareAfter:
		a.rareVisits, a.rareSince = 1, max(previous, changed)
		return a.rareSince, 0, true
	case a.rareVisits > 0 && a.rareVisits < maxRareVisits && a.changes == changes:
		a.rareVisits++
		return a.rareSince, a.rareVisits - 1, true
	}
	a.rareVisits = 0
	due = changed
	if a.changes == changes {
		due = max(a.restUntil, previous)
	}
	return due, 0, now > due
}

// Staller chooses the stalls of one run. Its times count from the beginning of the workload.
type Staller struct {
	plan *Plan
	// random has a stream for each node, by its ID.
	random []*rand.Rand
	// covered is the time during which some node has had a stall, up to coveredUntil.
	covered, coveredUntil time.Duration
	// ends has the ends of the drawn stalls that may be under way.
	ends []time.Duration
	// pending has the listed stalls that have not happened yet, by their places.
	pending map[string][]*listedStall
	// faults has an element for each step, and edge is the last of their edges.
	faults []Fault
	edge   Edge
	// changes counts the beginnings and ends of faults. changed is the time of the last one.
	changes int
	changed time.Duration
}

type listedStall struct {
	Stall
	// visits counts the goroutines that have reached the place in time.
	visits int
}

// NewStaller returns the Staller of a plan, for nodes with the IDs from 1 to nodes.
func NewStaller(p *Plan, nodes int) *Staller {
	s := &Staller{plan: p, pending: map[string][]*listedStall{}, faults: make([]Fault, len(p.Steps)), changes: 1, changed: Calm}
	for id := range uint64(nodes + 1) {
		s.random = append(s.random, rand.New(rand.NewPCG(p.Seed, streamStalls+id<<8)))
	}
	for _, stall := range p.Stalls {
		s.pending[stall.Place] = append(s.pending[stall.Place], &listedStall{Stall: stall})
	}
	return s
}

// Began takes note that a step of the plan takes effect. Of a series of crashes, only the
// first one counts as an edge.
func (s *Staller) Began(step nemesis.Step, description string, now time.Duration) {
	if i := step.Fault; s.faults[i].Began == 0 {
		s.faults[i] = Fault{Began: now, Description: fmt.Sprintf("%s: %s", step.Kind, description)}
		s.edge = Edge{Step: i + 1}
	}
	s.change(now)
}

// Ended takes note that a step was undone.
func (s *Staller) Ended(step nemesis.Step, now time.Duration) {
	if i := step.Fault; s.faults[i].Ended == 0 {
		s.faults[i].Ended = now
		s.edge = Edge{Step: i + 1, End: true}
	}
	s.change(now)
}

// Faults returns what has become of the steps so far.
func (s *Staller) Faults() []Fault { return slices.Clone(s.faults) }

// change makes all places due, since races come with the beginning and the end of a fault.
func (s *Staller) change(now time.Duration) {
	s.changes++
	s.changed = max(now, Calm)
}

// Visit returns the stall of a goroutine that has reached a place, if it gets one.
func (s *Staller) Visit(node uint64, place *Place, now time.Duration) (_ Stall, stalls bool) {
	if s.plan.Listed {
		return s.takeListed(node, place, now)
	}
	if place.nodes == nil {
		place.nodes = make([]attention, len(s.random))
	}
	a, random := &place.nodes[node], s.random[node]
	physics := &s.plan.Physics
	due, skip, isDue := a.visit(now, s.changed, s.changes)
	if !isDue {
		return Stall{}, false
	}
	a.restUntil, a.changes = now+time.Duration(random.ExpFloat64()*float64(meanRest)), s.changes
	chance := physics.Chances.Busy
	switch {
	case a.rareVisits > 0 && a.visits <= maxColdVisits:
		chance = physics.Chances.Cold
	case a.rareVisits > 0:
		chance = physics.Chances.Idle
	}
	// A stall only matters if the others get ahead meanwhile, so few may be under way at once.
	s.ends = slices.DeleteFunc(s.ends, func(end time.Duration) bool { return end <= now })
	if len(s.ends) >= physics.StallsAtOnce || random.Float64() >= chance {
		return Stall{}, false
	}
	// All orders of magnitude are equally likely.
	length := time.Duration(float64(physics.LongestStall) / math.Pow(stallRange, random.Float64()))
	length = length.Round(10 * time.Microsecond)
	added := max(0, now+length-max(now, s.coveredUntil))
	if s.covered+added > now/stallShare+physics.LongestStall {
		return Stall{}, false
	}
	s.ends = append(s.ends, now+length)
	s.covered += added
	s.coveredUntil = max(s.coveredUntil, now+length)
	// The earliest time that repeats this run also gives the stall most room in an edited one.
	return Stall{Node: node, Place: place.Name, Edge: s.edge, Delay: due - s.edge.in(s.faults), Skip: skip, For: length, Began: now}, true
}

func (s *Staller) takeListed(node uint64, place *Place, now time.Duration) (_ Stall, stalls bool) {
	pending := s.pending[place.Name]
	hit := -1
	for i, stall := range pending {
		edge := stall.Edge.in(s.faults)
		if edge == 0 || stall.Node != node || now <= max(edge+stall.Delay, Calm) {
			continue
		}
		stall.visits++
		if stall.visits > stall.Skip && hit < 0 {
			hit = i
		}
	}
	if hit < 0 {
		return Stall{}, false
	}
	stall := pending[hit].Stall
	stall.Began = now
	s.pending[place.Name] = slices.Delete(pending, hit, hit+1)
	return stall, true
}
