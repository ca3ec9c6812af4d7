package play

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/holdfastdb/holdfast/testsuite/search/hunt"
	"github.com/holdfastdb/holdfast/testsuite/search/shrink"
	"github.com/holdfastdb/holdfast/testsuite/sim/play"
)

// scripted is a request about a script up to Length, in microseconds.
type scripted struct {
	Script play.Script `json:"script"`
	Length int64       `json:"length"`
	// Judge also checks that the cluster recovers after Length.
	Judge bool `json:"judge,omitempty"`
}

func (q *scripted) length() time.Duration {
	// Clamp the length, so that it stays too long and cannot overflow when it is converted to
	// nanoseconds.
	return time.Duration(min(q.Length, int64(play.MaxLength/time.Microsecond)+1)) * time.Microsecond
}

func execute(_ context.Context, q *scripted) (any, error) {
	return play.Run(&q.Script, q.length(), q.Judge)
}

// planned has a plan as text, because JavaScript would round its numbers.
type planned struct {
	Plan string `json:"plan"`
}

func makePlan(_ context.Context, q *scripted) (any, error) {
	p, err := q.Script.Build(q.length())
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	if err := p.Encode(&b); err != nil {
		return nil, err
	}
	return planned{b.String()}, nil
}

const (
	// huntSeeds and huntFor bound one search request. The page then resumes with the next seed.
	huntSeeds = 100
	huntFor   = time.Second
	// simplifyRuns and simplifyFor bound the search for a simpler plan.
	simplifyRuns = 3000
	simplifyFor  = 20 * time.Second
	maxSeed      = 1 << 52
)

type hunting struct {
	From       uint64 `json:"from"`
	Partitions bool   `json:"partitions,omitempty"`
}

// hunted is the result of searching a range of seeds.
type hunted struct {
	// Next is the seed at which to resume.
	Next uint64 `json:"next"`
	// Found is set if the run of Seed violated a guarantee. At is the time of the violation, in
	// microseconds.
	Found bool   `json:"found"`
	Seed  uint64 `json:"seed,omitempty"`
	At    int64  `json:"at,omitempty"`
}

func search(ctx context.Context, q *hunting) (any, error) {
	if q.From > maxSeed {
		return nil, fmt.Errorf("the seed %d is too large, use one up to %d", q.From, uint64(maxSeed))
	}
	ctx, cancel := context.WithTimeout(ctx, huntFor)
	defer cancel()
	r := hunt.Run(hunt.Options{From: q.From, Seeds: huntSeeds, Workers: runtime.GOMAXPROCS(0), Sharded: q.Partitions, Stop: ctx.Done()})
	out := hunted{Next: q.From + r.Runs}
	if r.Found != nil {
		out.Found, out.Seed, out.At = true, r.Found.Seed, int64(r.Found.At/time.Microsecond)
		out.Next = out.Seed + 1
	}
	return out, nil
}

func simplify(_ context.Context, q *scripted) (any, error) {
	p, err := q.Script.Build(q.length())
	if err != nil {
		return nil, err
	}
	r, err := shrink.Minimize(p, shrink.Options{Probe: shrink.Simulation(p), Runs: simplifyRuns, Time: simplifyFor, Workers: runtime.GOMAXPROCS(0)})
	if errors.Is(err, shrink.ErrPasses) {
		return nil, errors.New("this run violates no guarantee, so there is nothing to simplify")
	} else if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	if err := r.Plan.Encode(&b); err != nil {
		return nil, err
	}
	return planned{b.String()}, nil
}
