package objects_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/objects"
)

func setInsert(v string) objects.Operation {
	return objects.Operation{Action: objects.Insert, Value: v}
}

func setRemove(v string) objects.Operation {
	return objects.Operation{Action: objects.Remove, Value: v}
}

func setContains(v string, yes bool) objects.Operation {
	return objects.Operation{Action: objects.Contains, Value: v, Yes: yes}
}

func setMembers(values ...string) objects.Operation {
	return objects.Operation{Action: objects.Members, Values: values}
}

// setWorkload describes the requests to a set.
type setWorkload struct {
	name string
	// The weights of the actions.
	inserts, removals, lookups, reads int
	// elements is the number of elements. If it is 0, each is inserted once and removed at most
	// once.
	elements int
}

// history runs clients against an atomic set.
func (w setWorkload) history(r *rand.Rand, run storeRun) []objects.Operation {
	members, inserted, removed := map[string]bool{}, 0, 0
	element := func(unique int) string {
		if w.elements > 0 {
			return strconv.Itoa(r.IntN(w.elements))
		}
		return strconv.Itoa(unique)
	}
	run.request = func(int) objects.Operation {
		switch k := r.IntN(w.inserts + w.removals + w.lookups + w.reads); {
		case k < w.reads:
			return setMembers()
		case k < w.reads+w.lookups:
			return setContains(element(max(0, []int{inserted, removed}[r.IntN(2)]-r.IntN(run.clients+1))), false)
		case k < w.reads+w.lookups+w.removals && (w.elements > 0 || removed <= inserted), w.removals > 0 && w.elements == 0 && inserted > removed+20:
			removed++
			return setRemove(element(removed - 1))
		}
		inserted++
		return setInsert(element(inserted - 1))
	}
	run.step = func(o *objects.Operation, _ int) bool {
		switch o.Action {
		case objects.Insert:
			members[o.Value] = true
		case objects.Remove:
			delete(members, o.Value)
		case objects.Contains:
			o.Yes = members[o.Value]
		default:
			o.Values = slices.Sorted(maps.Keys(members))
		}
		return true
	}
	return run.history(r)
}

func applyToSet(state string, o *objects.Operation) (string, bool) {
	members := strings.Fields(state)
	switch o.Action {
	case objects.Insert:
		members = append(members, o.Value)
	case objects.Remove:
		members = slices.DeleteFunc(members, func(v string) bool { return v == o.Value })
	case objects.Contains:
		return state, o.Return != objects.Never && o.Yes == slices.Contains(members, o.Value)
	default:
		members = slices.Clone(o.Values)
	}
	slices.Sort(members)
	next := strings.Join(slices.Compact(members), " ")
	return next, o.Action != objects.Members || o.Return != objects.Never && next == state
}

// legalSet adds to the brute force that no read lists an element more often than it is inserted.
func legalSet(ops []objects.Operation) bool {
	for _, read := range ops {
		unused := map[string]int{}
		for _, o := range ops {
			if o.Action == objects.Insert {
				unused[o.Value]++
			}
		}
		for _, v := range read.Values {
			unused[v]--
			if unused[v] < 0 && read.Return != objects.Never {
				return false
			}
		}
	}
	return storeLinearizable(ops, applyToSet)
}

// toggle adds an element to the result of a read, or takes it away.
func toggle(o *objects.Operation, v string) {
	if at := slices.Index(o.Values, v); at >= 0 {
		o.Values = slices.Delete(slices.Clone(o.Values), at, at+1)
	} else {
		o.Values = append(slices.Clone(o.Values), v)
	}
}

// Goal: OBJ-1 and OBJ-4, sets are decided exactly, and the operations of a finding contradict each
// other. Method: small histories of an atomic set, most of them with changed reads, are compared
// with a brute force.
func TestSetAgreesWithBruteForce(t *testing.T) {
	r := rand.New(rand.NewPCG(4, 4))
	for _, w := range []setWorkload{
		{"growing", 3, 0, 1, 3, 0},
		{"growing with repeats", 3, 0, 2, 2, 4},
		{"unique", 2, 2, 3, 0, 0},
		{"one element", 2, 2, 3, 0, 1},
		{"unique with reads", 3, 2, 1, 3, 0},
		{"two elements", 2, 2, 1, 3, 2},
		{"three elements", 3, 2, 1, 3, 3},
	} {
		verdicts := map[bool]int{}
		for range 300 * *countsScale {
			ops := w.history(r, smallRun(r))
			for range r.IntN(5) {
				switch o, other := &ops[r.IntN(len(ops))], &ops[r.IntN(len(ops))]; {
				case o.Action == objects.Contains:
					o.Yes, o.Final = !o.Yes, r.IntN(4) == 0
				case o.Action == objects.Members && other.Value != "":
					toggle(o, other.Value)
				case o.Action == objects.Members:
					o.Values, o.Final = slices.Concat(other.Values, other.Values), r.IntN(2) == 0
				}
			}
			coarsenTimes(r, ops)
			legal := legalSet(ops)
			if f := requireSameVerdict(t, objects.Set, ops, legal); f != nil && legalSet(storeForget(ops, f)) {
				t.Fatalf("%s: no contradiction in\n%v\nof\n%v", f.Why, describeHistory(f.Operations), describeHistory(ops))
			}
			verdicts[legal]++
		}
		require.Greater(t, min(verdicts[true], verdicts[false]), 30, w.name)
	}
}

// Goal: a finding about a set names and counts the elements at fault.
func TestSetFindings(t *testing.T) {
	slow := func(call int64, o objects.Operation) objects.Operation { return storeDuring(call, 1000+call, o) }
	storeCases(t, objects.Set, map[string]storeCase{
		"listed once for each insert": {ops: []objects.Operation{setInsert("b"), setInsert("a"), setInsert("b"), setMembers("b", "a", "b")}},
		"applied twice": {
			ops: []objects.Operation{setInsert("a"), setInsert("b"), setMembers("b", "a", "b")},
			why: `1 element was listed by a read more often than inserted: "b"`, core: []int64{1, 2},
		},
		"lost and stale": {
			ops: []objects.Operation{setInsert("a"), setInsert("b"), setInsert("c"), setMembers("a"), setMembers("b")},
			why: `"a" had been inserted, but a later read lacks it; 2 elements were lost: "a", "c"; 1 element was stale: "b"`, core: []int64{0, 1, 3, 4},
		},
		"unexpected": {
			ops: []objects.Operation{setMembers("a", "b"), setInsert("b")},
			why: `1 element was in the set without having been inserted: "a"; 1 element was in the set before being inserted: "b"`, core: []int64{0, 1},
		},
		"fork": {
			ops: []objects.Operation{slow(1, setInsert("a")), slow(2, setInsert("b")), slow(3, setMembers("a")), slow(4, setMembers("b"))},
			why: `one read has "a" without "b", and another read has the opposite, although nothing was removed`, core: []int64{2, 3},
		},
		"reordered": {
			ops: []objects.Operation{slow(1, setMembers("b")), setInsert("a"), setInsert("b")},
			why: `"a" was in the set before "b", but a read has only the later element`, core: []int64{0, 1, 2},
		},
		"revived": {
			ops: []objects.Operation{setInsert("a"), setRemove("a"), setMembers("a")},
			why: `1 element was found by a read although no insert can explain it: "a"`, core: []int64{0, 1, 2},
		},
		"vanished": {
			ops: []objects.Operation{setRemove("a"), setInsert("a"), setContains("a", false)},
			why: `1 element was missing from a read although no removal can explain it: "a"`, core: []int64{0, 1, 2},
		},
		"not a snapshot": {
			ops: []objects.Operation{slow(1, setMembers("a", "b")), setInsert("a"), setRemove("a"), setInsert("b")},
			why: "no order of the inserts and removals gives these reads their results", core: []int64{0, 1, 2},
		},
	})
}

var largeSetWorkloads = []setWorkload{
	{"growing", 25_000, 0, 25_000, 1, 0},
	{"unique", 1, 1, 1, 0, 0},
	{"unique-with-reads", 1, 1, 1, 1, 0},
	{"one-element", 1, 1, 1, 0, 1},
	{"fifty-elements-with-reads", 1, 1, 1, 1, 50},
}

// largeHistory has 32 clients and 1% unknown outcomes. If it is broken, a lookup near the end
// misses an element that was inserted just before.
func (w setWorkload) largeHistory(operations int, broken bool) []objects.Operation {
	ops := w.history(rand.New(rand.NewPCG(5, 5)), storeRun{clients: 32, operations: operations, unknown: 0.01})
	if broken {
		at := ops[lateRead(ops, objects.Contains)].Call
		ops = append(ops,
			storeDuring(at, at+1, setRemove("planted")), storeDuring(at+2, at+3, setInsert("planted")),
			storeDuring(at+4, at+5, setContains("planted", false)))
	}
	return ops
}

// Goal: long histories of busy sets are decided in a few steps for each operation.
func TestLongSetsAreDecided(t *testing.T) {
	const operations = 3000
	for _, w := range append(largeSetWorkloads, setWorkload{"growing with repeats", 10, 0, 10, 1, 1000}) {
		for _, broken := range []bool{false, true} {
			f, steps := stepsOf(t, objects.Set, w.largeHistory(operations, broken))
			require.Equal(t, broken, f != nil, w.name)
			require.Less(t, steps, int64(15*operations), w.name)
		}
	}
}

// Goal: a read that is not a snapshot is found deep in a long history, although each element by
// itself is fine. Method: a read shows two elements that were never in the set together.
func TestSetSearchFindsALateViolation(t *testing.T) {
	ops := largeSetWorkloads[2].largeHistory(3000, false)
	for i := range ops {
		ops[i].Call *= 10
		if ops[i].Return != objects.Never {
			ops[i].Return *= 10
		}
	}
	read := &ops[lateRead(ops, objects.Members)]
	read.Values = append(read.Values, "a", "b")
	for k, o := range []objects.Operation{setInsert("a"), setRemove("a"), setInsert("b"), setRemove("b")} {
		ops = append(ops, storeDuring(read.Call+int64(2*k+1), read.Call+int64(2*k+2), o))
	}
	f, _ := stepsOf(t, objects.Set, ops)
	require.NotNil(t, f)
	require.Contains(t, f.Why, "no order")
	require.Contains(t, f.Operations, *read)
	require.LessOrEqual(t, len(f.Operations), 6)
}

// BenchmarkMillionSet checks a million operations by 32 clients, with 1% unknown outcomes. Two
// variants have fewer operations, because their sets keep growing and every read lists all members.
func BenchmarkMillionSet(b *testing.B) {
	shorter := map[string]int{"set-full": 10_000, "unique-with-reads": 50_000}
	for _, w := range append(largeSetWorkloads, setWorkload{"set-full", 50, 0, 1, 50, 0}) {
		operations := cmp.Or(shorter[w.name], 1_000_000)
		for _, broken := range []bool{false, true} {
			b.Run(fmt.Sprintf("%s/violation=%v", w.name, broken), func(b *testing.B) {
				benchmarkVerdict(b, objects.Set, w.largeHistory(operations, broken), broken)
			})
		}
	}
}
