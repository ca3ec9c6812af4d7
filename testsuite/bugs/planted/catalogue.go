package planted

import (
	"bytes"
	"cmp"
	"embed"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/holdfastdb/holdfast/internal/overlay"
)

//go:embed catalogue/*.yaml
var catalogue embed.FS

// Mutant is one planted bug.
type Mutant struct {
	// ID is the id of the bug, such as "ELEC-01".
	ID     string `yaml:"id"`
	Title  string `yaml:"title"`
	Origin Origin `yaml:"origin"`
	// Source is where the bug was reported, or the rule that it breaks.
	Source string `yaml:"source"`
	// Oracles are the fingerprints, or prefixes of them, that count as finding it.
	Oracles []string `yaml:"oracles"`
	// Testbed is the kind of randomized run that finds the mutant.
	Testbed Testbed `yaml:"testbed"`
	// Quick mutants are found within a few seeds, so they are always hunted and have no kept plan.
	Quick bool `yaml:"quick"`
	// SharedPlan is the ID of another mutant whose kept plan exposes this one too.
	SharedPlan string `yaml:"plan"`
	// Seeds is the maximum number of seeds; 0 means the default of the testbed.
	Seeds uint64 `yaml:"seeds"`
	// Sharded mutants are hunted in clusters with partitions.
	Sharded bool `yaml:"sharded"`
	// Load mutants are hunted in load trials.
	Load bool `yaml:"load"`
	// Directed, if set, is the test that finds the mutant, because random search takes too long.
	Directed Directed `yaml:"directed"`
	// Specification is required for bugs in Raft, in its shell and in transactions.
	Specification Classification `yaml:"specification"`
	Edits         []overlay.Edit `yaml:"edits"`
}

// Origin says where a bug comes from.
type Origin string

const (
	// External bugs were reported in another system, which their source names.
	External Origin = "external"
	// Own bugs were in Holdfast once, or were written to break one of its invariants or a rule from
	// the literature.
	Own Origin = "own"
)

// Directed names one test: `go test -run Run Package`.
type Directed struct {
	Package string `yaml:"package"`
	Run     string `yaml:"run"`
}

// DefaultSeeds is the budget of a mutant in the simulation that names none.
const DefaultSeeds = 2000

// All returns the catalogue, sorted by file name.
func All() ([]Mutant, error) {
	files, err := catalogue.ReadDir("catalogue")
	if err != nil {
		return nil, err
	}
	var all []Mutant
	for _, f := range files {
		text, err := catalogue.ReadFile("catalogue/" + f.Name())
		if err != nil {
			return nil, err
		}
		m, err := parse(f.Name(), text)
		if err != nil {
			return nil, fmt.Errorf("catalogue/%s: %w", f.Name(), err)
		}
		all = append(all, m)
	}
	return all, nil
}

func parse(name string, text []byte) (Mutant, error) {
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	var m Mutant
	if err := d.Decode(&m); err != nil {
		return m, err
	}
	switch {
	case m.ID+".yaml" != name:
		return m, fmt.Errorf("its id is %q", m.ID)
	case len(m.Edits) == 0 || m.Title == "" || m.Source == "":
		return m, errors.New("title, source and edits are needed")
	case m.Origin != External && m.Origin != Own:
		return m, fmt.Errorf("origin must be %s (the source is a bug report of another system) or %s", External, Own)
	case (len(m.Oracles) == 0) != m.IsDirected():
		return m, errors.New("either oracles or a directed test find it")
	case defaultSeeds[m.Testbed] == 0:
		return m, fmt.Errorf("testbed must be %s, %s or %s, or be left out for the simulation", InProcess, Dialogs, Live)
	case m.Testbed != Simulation && m.IsDirected():
		return m, errors.New("a directed test has no testbed")
	case m.Sharded && m.IsDirected() && !m.Specification.IsSafetyBug():
		return m, errors.New("a directed test has no seeds, with partitions or without")
	}
	m.Seeds = cmp.Or(m.Seeds, defaultSeeds[m.Testbed])
	return m, m.Specification.validate()
}

// pick returns the mutants with the given IDs in the order of the catalogue, or all of them if
// there are no IDs.
func pick(all []Mutant, ids []string) ([]*Mutant, error) {
	for _, id := range ids {
		if !slices.ContainsFunc(all, func(m Mutant) bool { return m.named(id) }) {
			return nil, fmt.Errorf("there is no mutant %q: see `holdfast sim mutants --list`", id)
		}
	}
	var picked []*Mutant
	for i := range all {
		if m := &all[i]; len(ids) == 0 || slices.ContainsFunc(ids, m.named) {
			picked = append(picked, m)
		}
	}
	return picked, nil
}

// IsDirected reports whether a test finds the mutant, rather than seeds.
func (m *Mutant) IsDirected() bool { return m.Directed.Run != "" }

// Simulated reports whether seeds of the deterministic simulation find the mutant.
func (m *Mutant) Simulated() bool { return !m.IsDirected() && m.Testbed == Simulation }

// FoundBy names what finds the mutant, for messages.
func (m *Mutant) FoundBy() string {
	if m.IsDirected() {
		return fmt.Sprintf("the test %s in %s", m.Directed.Run, m.Directed.Package)
	}
	return cmp.Or(string(m.Testbed), "simulated") + " runs"
}

// named reports whether an id is the mutant's. Ids with DISK had WAL before.
func (m *Mutant) named(id string) bool {
	rest, old := strings.CutPrefix(id, "WAL-")
	return id == m.ID || old && m.ID == "DISK-"+rest
}

// Names reports whether the mutant names a fingerprint.
func (m *Mutant) Names(fingerprint string) bool { return hasPrefixIn(fingerprint, m.Oracles) }

func hasPrefixIn(s string, prefixes []string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(s, prefix) })
}
