package generated

import (
	"context"
	"os"
	"sync"
)

// Options configure a measurement.
type Options struct {
	// From is the first seed of each testbed, and Seeds has their numbers of seeds.
	From  uint64
	Seeds map[Testbed]uint64
	// Workers is the number of concurrent runs.
	Workers int
	// Found is called with each mutant that is found, one at a time.
	Found func(*Result)
	// Begin is called before the first trial of each testbed.
	Begin func(Testbed)
}

// Measure runs the testbeds against mutants of the source tree at root. If ctx ends during the
// runs, it returns the results so far with the error.
func Measure(ctx context.Context, root string, mutants []*Mutant, o Options) (*Report, error) {
	dir, err := os.MkdirTemp("", "holdfast-mutation-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	programs, err := build(ctx, root, dir, mutants)
	if err != nil {
		return nil, err
	}
	s := newSearch(mutants, programs.execute, o.Found)
	return &s.report, s.tryAll(ctx, o)
}

// tryAll runs all trials. The cheaper testbeds leave fewer mutants for the others to bisect.
func (s *search) tryAll(ctx context.Context, o Options) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	trials := make(chan Trial)
	var workers sync.WaitGroup
	for range o.Workers {
		workers.Go(func() {
			for t := range trials {
				if err := s.try(ctx, t); err != nil {
					fail(err)
				}
			}
		})
	}
	for _, testbed := range Testbeds {
		o.Begin(testbed)
		for i := uint64(0); i < o.Seeds[testbed] && ctx.Err() == nil; i++ {
			trials <- Trial{Testbed: testbed, Seed: o.From + i}
		}
	}
	close(trials)
	workers.Wait()
	return context.Cause(ctx)
}
