package access

import (
	"fmt"
	"math"
	"slices"
)

// AnyNode stands for the node of a call whose client chooses the nodes itself.
const AnyNode = 0

// down is the oldest list of a node that does not run, and so enforces none.
const down = math.MaxInt

// Timeline has the lists of a cluster in order, and what is known about their way to the nodes. It
// is not safe for concurrent use.
type Timeline struct {
	lists []List
	// versions has the table version of each list. Only the newest list may lack one.
	versions []uint64
	// oldest has the oldest list that each node may enforce at present, with node i at index i-1.
	oldest []int
	// starts counts the starts of each node.
	starts []int
	// restarts has the node of each start.
	restarts []int
}

// NewTimeline returns the timeline of a new cluster.
func NewTimeline(nodes int) *Timeline {
	return &Timeline{lists: []List{{}}, versions: []uint64{0}, oldest: make([]int, nodes), starts: make([]int, nodes)}
}

// Newest returns the list that was requested last.
func (t *Timeline) Newest() List { return t.lists[len(t.lists)-1] }

// Request adds a list, which may take effect from now on. The previous list must be confirmed.
func (t *Timeline) Request(l List) { t.lists = append(t.lists, l) }

// Confirm records that tables have the newest list from a version on.
func (t *Timeline) Confirm(version uint64) { t.versions = append(t.versions, version) }

// Started records that a node is about to start. It may have lost any list.
func (t *Timeline) Started(node int) {
	t.oldest[node-1] = 0
	t.starts[node-1]++
	t.restarts = append(t.restarts, node)
}

// Starts returns how often a node has started. An observation of the node only counts if that
// number is the same before and after it.
func (t *Timeline) Starts(node int) int { return t.starts[node-1] }

// Stopped records that a node does not run.
func (t *Timeline) Stopped(node int) { t.oldest[node-1] = down }

// Reported records the version of a node's table, and reports whether it has the newest list.
func (t *Timeline) Reported(node int, version uint64) bool {
	for i, v := range t.versions {
		if v <= version {
			t.oldest[node-1] = max(t.oldest[node-1], i)
		}
	}
	return t.oldest[node-1] == len(t.lists)-1
}

// Mark is the state of a timeline at the beginning of a call.
type Mark struct {
	oldest   []int
	restarts int
}

// Mark returns the present state.
func (t *Timeline) Mark() Mark { return Mark{slices.Clone(t.oldest), len(t.restarts)} }

// Since returns the lists that a node may have enforced between a mark and now (PERM-1).
func (t *Timeline) Since(m Mark, node int) Possible {
	oldest, restarted := slices.Min(m.oldest), len(t.restarts) > m.restarts
	if node != AnyNode {
		oldest, restarted = m.oldest[node-1], slices.Contains(t.restarts[m.restarts:], node)
	}
	if restarted || oldest == down {
		oldest = 0
	}
	return t.lists[oldest:]
}

// Possible are the lists that may have been in effect during a call.
type Possible []List

// MayAllow reports whether the call may succeed (PERM-2).
func (p Possible) MayAllow(who Principal, needs ...Need) bool {
	return !slices.ContainsFunc(needs, func(n Need) bool {
		return !slices.ContainsFunc(p, func(l List) bool { return l.Allows(who, n) })
	})
}

// MayDeny reports whether the call may be denied (PERM-2).
func (p Possible) MayDeny(who Principal, needs ...Need) bool {
	return slices.ContainsFunc(needs, func(n Need) bool {
		return slices.ContainsFunc(p, func(l List) bool { return !l.Allows(who, n) })
	})
}

// Of describes what each list says about a client.
func (p Possible) Of(who Principal) (entries []string) {
	for _, l := range p {
		entries = append(entries, fmt.Sprintf("restricted: %t, %+v", l.Restricted, l.Entries[who.Name]))
	}
	return entries
}
