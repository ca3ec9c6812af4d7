package shrink

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Sighting is what one execution of a plan showed.
type Sighting struct {
	// Fingerprint is the first violation's, "" if there was none.
	Fingerprint string
	// At is its virtual time.
	At time.Duration
	// TraceHash identifies the execution.
	TraceHash uint64
}

// Probe executes a plan. It is called concurrently, and must be a function of the plan.
type Probe func(*plan.Plan) Sighting

// Options bound the search.
type Options struct {
	Probe Probe
	// Runs is the maximum number of executions.
	Runs int
	// Time bounds the search; 0 is no bound.
	Time time.Duration
	// Interrupt ends the search when it is closed, as a bound does. It may be nil.
	Interrupt <-chan struct{}
	// Workers is the number of concurrent executions, at least 1.
	Workers int
	// Progress is called for each edit that was kept; may be nil.
	Progress func(pass string, p *plan.Plan, runs int)
}

// Size is the size of a plan for a reader.
type Size struct {
	Operations int           `json:"operations"`
	Faults     int           `json:"faults"`
	Clients    int           `json:"clients"`
	Nodes      int           `json:"nodes"`
	Spares     int           `json:"spares"`
	Partitions int           `json:"partitions,omitempty"`
	HealAt     time.Duration `json:"heal_at_ns"`
}

// SizeOf measures a plan.
func SizeOf(p *plan.Plan) Size {
	s := Size{
		Operations: len(p.Operations), Faults: len(p.Faults), Clients: p.Clients, Nodes: p.Nodes, Spares: p.Spares, HealAt: p.HealAt,
	}
	if p.Sharded() {
		s.Partitions = p.Sharding.Partitions
	}
	return s
}

func (s Size) String() string {
	text := fmt.Sprintf("%s, %s, %s, %s",
		plural.Of(s.Operations, "operation"), plural.Of(s.Faults, "fault"), plural.Of(s.Clients, "client"), plural.Of(s.Nodes, "node"))
	if s.Spares > 0 {
		text += " and " + plural.Of(s.Spares, "spare")
	}
	if s.Partitions > 0 {
		text += ", " + plural.Of(s.Partitions, "partition")
	}
	return text + fmt.Sprintf(", %v until healing", s.HealAt.Round(time.Millisecond))
}

// Report describes a search.
type Report struct {
	Fingerprint string `json:"fingerprint"`
	Before      Size   `json:"before"`
	After       Size   `json:"after"`
	// Runs is the number of executions.
	Runs int           `json:"runs"`
	Took time.Duration `json:"took_ns"`
	// Bound is the bound that ended the search, "runs", "time" or Interrupted, or "".
	Bound string `json:"bound,omitempty"`
	// Plan is the smallest plan that was found.
	Plan *plan.Plan `json:"-"`
}

// Interrupted is the Bound of a search that Options.Interrupt has ended.
const Interrupted = "interrupt"

// ErrPasses: the plan does not fail, so it cannot be shrunk.
var ErrPasses = errors.New("the plan does not fail any more: the code has changed since, or the bug is in another build of the program")

// confirmations is how often the result is executed again.
const confirmations = 3

// Minimize makes a failing plan as small as it can.
func Minimize(p *plan.Plan, o Options) (*Report, error) {
	begin := time.Now()
	if err := p.Validate(); err != nil {
		return nil, err
	}
	s := &search{o: o, plan: p.Clone(), tried: make(map[key]bool), unfair: p.Fair() != nil}
	if o.Time > 0 {
		s.until = begin.Add(o.Time)
	}
	if s.found = o.Probe(p); s.found.Fingerprint == "" {
		return nil, ErrPasses
	}
	s.tried[keyOf(p)] = true
	r := &Report{Fingerprint: s.found.Fingerprint, Before: SizeOf(p)}
	s.rounds()
	r.Runs, r.Bound, r.Plan, r.After = s.runs, s.bound, s.plan, SizeOf(s.plan)
	for range confirmations {
		if again := o.Probe(r.Plan); again != s.found {
			return nil, fmt.Errorf("the same plan had two different executions (%s, trace hash %016x; %s, trace hash %016x): "+
				"the runs are not deterministic, please report this", s.found.Fingerprint, s.found.TraceHash, again.Fingerprint, again.TraceHash)
		}
	}
	r.Took = time.Since(begin)
	return r, nil
}

// search is a search in progress.
type search struct {
	o     Options
	until time.Time
	// plan is the smallest plan so far, found the result of its execution.
	plan  *plan.Plan
	found Sighting
	// unfair: the first plan was not fair, so the others need not be.
	unfair bool
	tried  map[key]bool
	runs   int
	bound  string
	rung   rung
}

// rung is a level of effort.
type rung struct {
	// seeds is the number of other seeds that are tried with each edit.
	seeds int
	// coarse: only large pieces are cut.
	coarse bool
	// large: only for plans that are too large to read.
	large bool
}

// ladder is used from below where lower rungs do not help. Many seeds for a few large pieces cost
// little and may save much; for single items they cost the most.
var ladder = []rung{{}, {seeds: 24, coarse: true, large: true}, {seeds: 2}, {seeds: 8}, {seeds: 40, large: true}}

// coarsePieces is the maximum number of pieces of a coarse rung.
const coarsePieces = 4

// Larger plans are hard to read.
const (
	readableOperations = 15
	readableFaults     = 5
)

func readable(p *plan.Plan) bool {
	return len(p.Operations) <= readableOperations && len(p.Faults) <= readableFaults
}

// rounds applies all passes until none helps.
func (s *search) rounds() {
	for step := 0; step < len(ladder) && s.bound == ""; {
		s.rung = ladder[step]
		switch {
		case s.rung.large && readable(s.plan):
			step++
		case !s.round():
			step++
		case s.rung.seeds > 0:
			step = 0 // what is left is new to the cheap edits
		}
	}
}

// round applies all passes once, and reports whether any helped.
func (s *search) round() (helped bool) {
	passes := s.passes()
	if s.rung.coarse {
		passes = cuts()
	}
	for i := range passes {
		if s.sweep(&passes[i]) {
			helped = true
		}
	}
	return helped
}

// pass is one way of making a plan smaller: a number of items, and an edit that removes a range of
// them.
type pass struct {
	name  string
	items func(p *plan.Plan) int
	edit  func(p *plan.Plan, from, to int)
}

// sweep tries a pass on all items, then on halves, and so on down to single ones.
func (s *search) sweep(ps *pass) (helped bool) {
	least := 1
	if s.rung.coarse {
		least = max(1, ps.items(s.plan)/coarsePieces)
	}
	for chunk := ps.items(s.plan); chunk >= least && s.bound == ""; chunk /= 2 {
		for from := 0; from < ps.items(s.plan) && s.bound == ""; {
			next, ok := s.first(ps, from, chunk)
			helped = helped || ok
			from = next
		}
	}
	return helped
}

// candidate is an edited plan, and the first item of its edit.
type candidate struct {
	plan *plan.Plan
	key  key
	from int
	seen Sighting
}

// first tries the edits from an item on concurrently, and keeps the first in order that helps. It
// returns the next item.
func (s *search) first(ps *pass, from, chunk int) (next int, ok bool) {
	window, next := s.window(ps, from, chunk)
	s.execute(window)
	for i := range window {
		c := &window[i]
		s.runs++
		s.tried[c.key] = true
		if c.seen.Fingerprint != s.found.Fingerprint {
			continue
		}
		shorter := ps.items(c.plan) < ps.items(s.plan)
		s.plan, s.found = c.plan, c.seen
		if s.o.Progress != nil {
			s.o.Progress(ps.name, s.plan, s.runs)
		}
		if shorter {
			return c.from, true // other items have moved here
		}
		return c.from + chunk, true
	}
	return next, false
}

// window returns the next edited plans: as many as there are workers, with all seeds of the last
// one. Executions beyond the first success do not count, so that the number of workers changes
// nothing.
func (s *search) window(ps *pass, from, chunk int) (list []candidate, next int) {
	select {
	case <-s.o.Interrupt:
		s.bound = Interrupted
		return nil, from
	default:
	}
	left := s.o.Runs - s.runs
	switch {
	case left <= 0:
		s.bound = "runs"
		return nil, from
	case s.o.Time > 0 && time.Now().After(s.until):
		s.bound = "time"
		return nil, from
	}
	same := make(map[key]bool)
	for n := ps.items(s.plan); from < n && len(list) < max(s.o.Workers, 1); from += chunk {
		p := s.plan.Clone()
		ps.edit(p, from, min(from+chunk, n))
		k := keyOf(p)
		allowed := sync.OnceValue(func() bool { return s.allowed(p) })
		for seed := 0; seed <= s.rung.seeds; seed++ {
			if seed > 0 {
				k.seed = uint64(seed)
			}
			if s.tried[k] || same[k] || !allowed() {
				continue
			}
			q := p
			if seed > 0 {
				q = p.Clone()
				q.Seed = k.seed
			}
			same[k] = true
			list = append(list, candidate{plan: q, key: k, from: from})
		}
	}
	return list[:min(left, len(list))], from
}

// allowed reports whether a plan is valid and fair, which does not depend on its seed.
func (s *search) allowed(p *plan.Plan) bool {
	return p.Validate() == nil && (s.unfair || p.Fair() == nil)
}

// execute runs candidates concurrently.
func (s *search) execute(list []candidate) {
	for batch := range slices.Chunk(list, max(s.o.Workers, 1)) {
		var wg sync.WaitGroup
		for i := range batch {
			wg.Go(func() { batch[i].seen = s.o.Probe(batch[i].plan) })
		}
		wg.Wait()
		for i := range batch {
			if batch[i].seen.Fingerprint == s.found.Fingerprint {
				return
			}
		}
	}
}

// key identifies a plan. The seed is not part of the hash, so an edit is encoded once for all the
// seeds that it is tried with.
type key struct {
	seed uint64
	rest [sha256.Size]byte
}

func keyOf(p *plan.Plan) key {
	rest := *p
	rest.Seed = 0
	hash := sha256.New()
	if err := json.NewEncoder(hash).Encode(&rest); err != nil {
		panic(fmt.Sprintf("shrink: encoding a plan: %v", err))
	}
	return key{p.Seed, [sha256.Size]byte(hash.Sum(nil))}
}
