package planted

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/testsuite/search/explore"
)

// Options configure a scoreboard.
type Options struct {
	// Root is the source tree.
	Root string
	// Only restricts the mutants to these ids; Quick to the quick ones.
	Only  []string
	Quick bool
	// Replay runs the kept plan of each mutant that has one, and hunts it only if that fails. It
	// also leaves it to `go test` to show that directed tests pass without a mutant.
	Replay bool
	// NoSearch, with Replay, leaves a mutant undecided if its kept plan does not expose it, since a
	// search can take most of an hour.
	NoSearch bool
	// Record keeps a new plan for each mutant that needs one and was hunted.
	Record bool
	// Specification runs only the safety bugs of Raft, sessions and transactions, and only against
	// the specification. Otherwise that is done in addition, for the bugs that it is said to reject.
	Specification bool
	// Ranges is the number of independent ranges of seeds for each mutant.
	Ranges int
	// Strategy selects plans; the default is all of them together.
	Strategy explore.Strategy
	// Ablate is the time limit for each experiment of an Ablation, run in the first range; 0 runs
	// none.
	Ablate time.Duration
	// For limits the total time: mutants get fewer ranges if it gets short, and those without any
	// count as not found. 0 is no limit.
	For time.Duration
	// Workers is the number of concurrent hunts.
	Workers int
	// Progress is called for each finished score, one at a time.
	Progress func(*Score)

	begin time.Time
	// done is the finished share in 1/1000.
	done atomic.Int64
}

// short reports whether the time passes faster than the work.
func (o *Options) short() bool {
	return o.For > 0 && time.Since(o.begin)*1000 > o.For*time.Duration(o.done.Load())
}

// rangeStart separates the ranges of seeds.
func rangeStart(i int) uint64 { return 1 + uint64(i)*1_000_000 }

// Run hunts mutants and returns their scores in the order of the catalogue.
func Run(ctx context.Context, o *Options) ([]*Score, error) {
	all, err := All()
	if err != nil {
		return nil, err
	}
	picked, err := pick(all, o.Only)
	if err != nil {
		return nil, err
	}
	var scores []*Score
	for _, m := range picked {
		if (m.Quick || !o.Quick) && (m.Specification.IsSafetyBug() || !o.Specification) {
			scores = append(scores, &Score{Mutant: m})
		}
	}
	if len(scores) == 0 && o.Specification {
		return nil, errors.New("none of these mutants is a safety bug of Raft, sessions or transactions: omit --specification")
	}
	if len(scores) == 0 {
		return nil, errors.New("none of these mutants is a quick one: omit --quick")
	}
	b, err := NewBuilder(o.Root, all)
	if err != nil {
		return nil, err
	}
	defer b.Close()
	// A compile error is reported once, rather than for each mutant.
	if _, err := b.planted(ctx, HunterPackage); err != nil {
		return nil, err
	}
	o.begin = time.Now()
	if o.For > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, o.For)
		defer cancel()
	}
	o.scoreAll(ctx, b, scores)
	return scores, nil
}

func (o *Options) scoreAll(ctx context.Context, b *Builder, scores []*Score) {
	var (
		wg       sync.WaitGroup
		mu       sync.Mutex
		finished int
	)
	work := make(chan *Score)
	for range max(o.Workers, 1) {
		wg.Go(func() {
			for s := range work {
				if s.Err = b.Check(s.Mutant); s.Err == nil {
					if err := o.score(ctx, b, s); err != nil {
						s.Err = fmt.Errorf("mutant %s: %w", s.Mutant.ID, err)
					}
				}
				mu.Lock()
				finished++
				o.done.Store(int64(1000 * finished / len(scores)))
				if o.Progress != nil {
					o.Progress(s)
				}
				mu.Unlock()
			}
		})
	}
	for _, s := range scores {
		work <- s
	}
	close(work)
	wg.Wait()
}

func (o *Options) score(ctx context.Context, b *Builder, s *Score) (err error) {
	m := s.Mutant
	if ctx.Err() != nil {
		return fmt.Errorf("it was not tried: %w", ctx.Err())
	}
	s.onlyRejection = o.Specification
	if !s.onlyRejection {
		if err := o.expose(ctx, b, s); err != nil {
			return err
		}
	}
	if o.Specification || m.Specification.Rule != "" {
		s.Rejection, err = o.reject(ctx, b, m)
	}
	return err
}

// expose finds a mutant by the oracles or the test that it names.
func (o *Options) expose(ctx context.Context, b *Builder, s *Score) (err error) {
	m := s.Mutant
	if m.IsDirected() {
		s.Directed, err = b.runDirected(ctx, m, !o.Replay)
		return err
	}
	if o.Replay && m.needsPlan() {
		if s.Replayed, err = b.replayKept(ctx, m); err != nil {
			return err
		}
		if s.Replayed != nil {
			switch {
			case !o.Record || s.Replayed.Runs == 1:
				return nil
			case m.Simulated():
				return b.keep(m, s.Replayed.Found.Plan) // the same plan, with a seed that works
			}
			return b.record(ctx, m, s.Replayed.Found.Plan)
		}
		s.StalePlan = !o.Record
		if o.NoSearch {
			return nil
		}
	}
	if err := o.huntRanges(ctx, b, s); err != nil {
		return err
	}
	if o.Record && m.needsPlan() && s.Hunts[0].finds(m) {
		return b.record(ctx, m, s.Hunts[0].Found.Plan)
	}
	return nil
}

// huntRanges hunts a mutant in at least one range of seeds.
func (o *Options) huntRanges(ctx context.Context, b *Builder, s *Score) error {
	for i := range max(o.Ranges, 1) {
		if i > 0 && o.short() {
			break
		}
		t := s.Mutant.search(rangeStart(i), cmp.Or(o.Strategy, explore.All))
		if i == 0 && s.Mutant.Simulated() {
			t.Ablate = o.Ablate
		}
		r, err := b.hunt(ctx, s.Mutant, t)
		if err == nil && r.Found != nil {
			_, err = b.control(ctx, s.Mutant, r.Found.Plan)
		}
		if err != nil && ctx.Err() != nil && i > 0 {
			break // the time is up; what other ranges found counts
		}
		if err != nil {
			return err
		}
		s.Hunts = append(s.Hunts, r)
	}
	return nil
}
