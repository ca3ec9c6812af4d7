package explore

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim"
)

// maxCorpus bounds the plans that are remembered.
const maxCorpus = 256

// Corpus is the plans that led to new states. In a file it is a list; the plans are in files of
// their own.
type Corpus []Entry

// Entry is one plan.
type Entry struct {
	// Seed is the seed of the plan, and identifies the entry.
	Seed uint64 `json:"seed"`
	// Fresh is the number of new states of its run.
	Fresh int `json:"fresh"`
	// Tried is how often it was mutated.
	Tried int `json:"tried,omitempty"`

	plan *plan.Plan
}

// score grows with the new states that an entry found, and falls with how often it was tried.
func (e *Entry) score() int { return 1000 * e.Fresh / (1 + e.Tried) }

// add adds an entry; the least promising makes room.
func (c *Corpus) add(e Entry) {
	if len(*c) < maxCorpus {
		*c = append(*c, e)
		return
	}
	least := 0
	for i := range *c {
		if (*c)[i].score() < (*c)[least].score() {
			least = i
		}
	}
	if e.score() > (*c)[least].score() {
		*c = append(slices.Delete(*c, least, least+1), e)
	}
}

// pick draws a few plans and returns the most promising, nil if there is none.
func (c Corpus) pick(s *rand.Rand) *plan.Plan {
	if len(c) == 0 {
		return nil
	}
	const few = 3
	best := s.IntN(len(c))
	for range few - 1 {
		if i := s.IntN(len(c)); c[i].score() > c[best].score() {
			best = i
		}
	}
	c[best].Tried++
	return c[best].plan
}

func planFile(dir string, seed uint64) string {
	return filepath.Join(dir, fmt.Sprintf("plan-%d.json", seed))
}

// Save writes the plans to a directory, which then has these and no others.
func (c Corpus) Save(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("explore: %w", err)
	}
	wanted := make(map[string]bool)
	for i := range c {
		path := planFile(dir, c[i].Seed)
		wanted[filepath.Base(path)] = true
		if _, err := os.Stat(path); err == nil {
			continue
		}
		if err := sim.Replace(path, c[i].plan.Encode); err != nil {
			return fmt.Errorf("explore: keeping the plan of seed %d: %w", c[i].Seed, err)
		}
	}
	// The directory is not part of the pattern, because its name may contain wildcards.
	there, err := fs.Glob(os.DirFS(dir), "plan-*.json")
	for _, name := range there {
		if !wanted[name] {
			err = errors.Join(err, os.Remove(filepath.Join(dir, name)))
		}
	}
	if err != nil {
		return fmt.Errorf("explore: tidying %s: %w", dir, err)
	}
	return nil
}

// Load reads the plans of the entries back. Entries whose plans are gone are left out.
func (c *Corpus) Load(dir string) error {
	var kept Corpus
	for _, e := range *c {
		p, _, err := sim.ReadPlan(planFile(dir, e.Seed))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return fmt.Errorf("explore: the plan of seed %d in the corpus: %w", e.Seed, err)
		}
		e.plan = p
		kept = append(kept, e)
	}
	*c = kept
	return nil
}
