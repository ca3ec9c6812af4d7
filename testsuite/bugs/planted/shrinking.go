package planted

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/testsuite/search/explore"
	"github.com/holdfastdb/holdfast/testsuite/search/shrink"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// ShrinkOptions select mutants, and limit the shrinking of each.
type ShrinkOptions struct {
	// Root is the source tree.
	Root string
	// Only are the ids of the mutants; empty for all that are found by seeds.
	Only []string
	// Of is a run directory or a plan file to shrink instead of hunting; From is the first seed
	// otherwise.
	Of   string
	From uint64
	// Runs, Time and Workers bound the shrinking of each.
	Runs    int
	Time    time.Duration
	Workers int
	// Dir gets a directory for each mutant.
	Dir string
	// Progress is called for each mutant when it is done.
	Progress func(*Shrinking)
}

// Shrinking is the result for one mutant.
type Shrinking struct {
	Mutant *Mutant
	Report *Report
	// Dir is where the result is.
	Dir string
	// Clean is the outcome of the shrunk plan without the bug.
	Clean verdict.Outcome
	Err   error
}

// ShrinkAll hunts mutants one after the other, and shrinks what is found.
func ShrinkAll(ctx context.Context, o ShrinkOptions) ([]*Shrinking, error) {
	all, err := All()
	if err != nil {
		return nil, err
	}
	picked, err := pick(all, o.Only)
	if err != nil {
		return nil, err
	}
	b, err := NewBuilder(o.Root, all)
	if err != nil {
		return nil, err
	}
	defer b.Close()
	var list []*Shrinking
	for _, m := range picked {
		if len(o.Only) == 0 && !m.Simulated() {
			continue
		}
		s := &Shrinking{Mutant: m, Dir: filepath.Join(o.Dir, m.ID)}
		if s.Err = b.Check(m); s.Err == nil {
			if err := s.shrink(ctx, b, &o); err != nil {
				s.Err = fmt.Errorf("mutant %s: %w", m.ID, err)
			}
		}
		list = append(list, s)
		if o.Progress != nil {
			o.Progress(s)
		}
		if ctx.Err() != nil {
			break
		}
	}
	return list, nil
}

func (s *Shrinking) shrink(ctx context.Context, b *Builder, o *ShrinkOptions) (err error) {
	m := s.Mutant
	if !m.Simulated() {
		return fmt.Errorf("it is found by %s, and only plans of the simulation can be shrunk", m.FoundBy())
	}
	// The result explains the bug, and the earliest violation makes the shortest explanation. That
	// is often a step of the specification, which ends the run before the mutant's own oracles fire.
	t := m.search(o.From, explore.Swarm)
	t.Oracles, t.Wanted = AllOracles, nil
	if o.Of != "" {
		p, _, err := sim.ReadPlan(o.Of)
		if err != nil {
			return err
		}
		t = replay(p, 1, AllOracles)
	}
	t.Shrink = &ShrinkTask{Runs: o.Runs, Time: o.Time, Workers: o.Workers, Dir: s.Dir}
	switch s.Report, err = b.hunt(ctx, m, t); {
	case err != nil:
		return err
	case s.Report.Shrunk == nil && o.Of != "":
		return fmt.Errorf("%s: %w", o.Of, shrink.ErrPasses)
	case s.Report.Shrunk == nil:
		return fmt.Errorf("no violation in %d seeds from %d on", m.Seeds, o.From)
	}
	clean, err := b.control(ctx, m, s.Report.ShrunkPlan)
	if err != nil {
		return err
	}
	s.Clean = clean.Outcome()
	return nil
}

// WriteShrinkTable writes the results of shrinking.
func WriteShrinkTable(w io.Writer, o *ShrinkOptions, list []*Shrinking) error {
	var b strings.Builder
	var operations, faults []int
	for _, s := range list {
		if s.Err == nil {
			operations, faults = append(operations, s.Report.Shrunk.After.Operations), append(faults, s.Report.Shrunk.After.Faults)
		}
	}
	fmt.Fprintf(&b, "# What shrinking does\n\nA bug is planted, seeds are run until one fails, and the plan is shrunk "+
		"for at most %v and %d runs. *Runs* are the plans that were tried, *CPU* what that took. *Without the bug* is how the shrunk plan ends in the clean program: "+
		"it must not fail there.\n\n", o.Time, o.Runs)
	if len(o.Only) > 0 {
		fmt.Fprintf(&b, "These %d mutants are a sample of the catalogue.\n\n", len(list))
	}
	fmt.Fprintf(&b, "Median after shrinking, over %d mutants: %d operations, %d faults.\n\n", len(operations), median(operations), median(faults))
	b.WriteString("| mutant | fingerprint | seed | operations | faults | clients | nodes | partitions | runs | CPU | ended by | without the bug |\n" +
		"|---|---|---|---|---|---|---|---|---|---|---|---|\n")
	for _, s := range list {
		if s.Err != nil {
			fmt.Fprintf(&b, "| %s | %s ||||||||||\n", s.Mutant.ID+mark(s.Mutant), strings.ReplaceAll(s.Err.Error(), "\n", " "))
			continue
		}
		r := s.Report.Shrunk
		arrow := func(before, after int) string { return fmt.Sprintf("%d → %d", before, after) }
		partitions := "–"
		if s.Mutant.Sharded {
			partitions = arrow(r.Before.Partitions, r.After.Partitions)
		}
		bound := cmp.Or(r.Bound, "nothing left to try")
		fmt.Fprintf(&b, "| %s | `%s` | %d | %s | %s | %s | %s | %s | %d | %s | %s | %s |\n", s.Mutant.ID+mark(s.Mutant), r.Fingerprint, s.Report.Found.Seed,
			arrow(r.Before.Operations, r.After.Operations), arrow(r.Before.Faults, r.After.Faults), arrow(r.Before.Clients, r.After.Clients),
			arrow(r.Before.Nodes+r.Before.Spares, r.After.Nodes+r.After.Spares), partitions, r.Runs, short(s.Report.ShrinkCPU), bound, s.Clean)
	}
	_, err := io.WriteString(w, b.String())
	return err
}
