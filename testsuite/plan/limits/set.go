package limits

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/node"
)

// Set holds the values of the limits that differ from their defaults. Copies of a plan share their
// Set, so it is never modified: With and Without return a new one.
type Set map[limit.Name]int

// maxValue rejects values at which products of limits could overflow.
const maxValue = 1 << 30

// Draw returns a random subset of the limits with small values. Half of all sets are empty, because
// a limit that is always small would hide the bugs that need it to be large.
func Draw(r *rand.Rand, sharded bool) (s Set) {
	share := []float64{0, 0, 0, 0.1, 0.3, 0.6}[r.IntN(6)]
	for i := range Table {
		l := &Table[i]
		if chosen, value := r.Float64() < share, l.draw(r); chosen && (sharded || !l.Sharded) {
			s = s.With(l.Name, value)
		}
	}
	return s
}

func (l *Limit) draw(r *rand.Rand) int { return l.Values[r.IntN(len(l.Values))] }

func find(name limit.Name) *Limit {
	if i := slices.IndexFunc(Table, func(l Limit) bool { return l.Name == name }); i >= 0 {
		return &Table[i]
	}
	return nil
}

// With returns the set with a limit set to value.
func (s Set) With(name limit.Name, value int) Set {
	out := make(Set, len(s)+1)
	maps.Copy(out, s)
	out[name] = value
	return out
}

// WithDrawn returns the set with small values for the named limits of the table. A workload uses it
// for limits that it can only reach together.
func (s Set) WithDrawn(r *rand.Rand, names ...limit.Name) Set {
	for _, name := range names {
		s = s.With(name, find(name).draw(r))
	}
	return s
}

// Without returns the set without the named limits. An empty set is nil.
func (s Set) Without(names ...limit.Name) Set {
	out := maps.Clone(s)
	for _, name := range names {
		delete(out, name)
	}
	if len(out) == 0 {
		return nil
	}
	return out
}

// Names returns the names of the limits in the set, sorted.
func (s Set) Names() []limit.Name { return slices.Sorted(maps.Keys(s)) }

// Validate returns an error for an unknown name, or a value that is out of range.
func (s Set) Validate() error {
	for _, name := range s.Names() {
		if slices.Contains(retired, name) {
			continue
		}
		l := find(name)
		if l == nil {
			var known []string
			for i := range Table {
				known = append(known, string(Table[i].Name))
			}
			slices.Sort(known)
			return fmt.Errorf("there is no limit named %q; the limits are %s", name, strings.Join(known, ", "))
		}
		if lowest := max(l.Min, 1); s[name] < lowest || s[name] > maxValue {
			return fmt.Errorf("limit %s is %d, but the valid range is %d to %d; omit it to get the default", name, s[name], lowest, maxValue)
		}
	}
	return nil
}

// ApplyToNode sets the limits in the configuration of a node. To learn which of them the node
// reaches, also set c.Tuning.Observer.
func (s Set) ApplyToNode(c *node.Config) {
	for i := range Table {
		if v, ok := s[Table[i].Name]; ok && Table[i].node != nil {
			Table[i].node(c, v)
		}
	}
	c.Tuning.Txn.ReadBytes = min(c.Tuning.Txn.ReadBytes, c.Limits.MaxTxnRead())
}

// ApplyToClient sets the limits in the configuration of a client. With ClientQueued, operations can
// fail at once with core.ReasonOverloaded.
func (s Set) ApplyToClient(c *core.Config) {
	for i := range Table {
		if v, ok := s[Table[i].Name]; ok && Table[i].client != nil {
			Table[i].client(c, v)
		}
	}
}

// ApplyToWatch sets the limits in the specification of a client's watch.
func (s Set) ApplyToWatch(w *core.WatchSpec) {
	for i := range Table {
		if v, ok := s[Table[i].Name]; ok && Table[i].watch != nil {
			Table[i].watch(w, v)
		}
	}
}

// Counter returns the name of the evidence counter for how often a limit was reached.
func Counter(name limit.Name) string { return "limit " + string(name) + " reached" }
