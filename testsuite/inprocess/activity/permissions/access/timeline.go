package access

import (
	"fmt"
	"math"
	"slices"
	"time"
)

// The documented times of PERM-3 are 5 s and 10 s. These leave room for clocks that drift.
const (
	confirmationsEnd = 7 * time.Second
	awaitsDriver     = 7 * time.Second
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
	// started has the newest confirmed list at the last start of each node.
	started []milestone
	// spread has each change of the newest confirmed list that all running nodes but one have.
	spread []milestone
}

// milestone is the index of a list at a time.
type milestone struct {
	at   time.Time
	list int
}

// NewTimeline returns the timeline of a new cluster.
func NewTimeline(nodes int) *Timeline {
	return &Timeline{
		lists: []List{{}}, versions: []uint64{0}, oldest: make([]int, nodes), starts: make([]int, nodes),
		started: make([]milestone, nodes), spread: []milestone{{}},
	}
}

// noteSpread must be called when oldest has changed.
func (t *Timeline) noteSpread() {
	sorted := slices.Sorted(slices.Values(t.oldest))
	list := min(sorted[min(1, len(sorted)-1)], len(t.versions)-1)
	if list != t.spread[len(t.spread)-1].list {
		t.spread = append(t.spread, milestone{time.Now(), list})
	}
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
	t.started[node-1] = milestone{time.Now(), len(t.versions) - 1}
	t.noteSpread()
}

// Starts returns how often a node has started. An observation of the node only counts if that
// number is the same before and after it.
func (t *Timeline) Starts(node int) int { return t.starts[node-1] }

// Stopped records that a node does not run.
func (t *Timeline) Stopped(node int) {
	t.oldest[node-1] = down
	t.noteSpread()
}

// Reported records the version of a node's table, and reports whether it has the newest list.
func (t *Timeline) Reported(node int, version uint64) bool {
	for i, v := range t.versions {
		if v <= version {
			t.oldest[node-1] = max(t.oldest[node-1], i)
		}
	}
	t.noteSpread()
	return t.oldest[node-1] == len(t.lists)-1
}

// Mark is the state of a timeline at the beginning of a call.
type Mark struct {
	oldest   []int
	restarts int
	at       time.Time
}

// Mark returns the present state.
func (t *Timeline) Mark() Mark { return Mark{slices.Clone(t.oldest), len(t.restarts), time.Now()} }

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

// ConfirmedSince returns those lists of Since that the node may have confirmed (PERM-3).
func (t *Timeline) ConfirmedSince(m Mark, node int) Possible {
	oldest := down
	for _, s := range slices.Backward(t.spread) {
		oldest = min(oldest, s.list)
		if m.at.Sub(s.at) >= confirmationsEnd {
			break
		}
	}
	if node != AnyNode && !slices.Contains(t.restarts[m.restarts:], node) {
		if start := t.started[node-1]; time.Since(start.at) < awaitsDriver {
			oldest = max(oldest, start.list)
		}
	}
	return t.lists[max(oldest, len(t.lists)-len(t.Since(m, node))):]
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
