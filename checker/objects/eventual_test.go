package objects_test

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/budget"
	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/objects"
)

var eventually = objects.Options{Consistency: consistency.Eventual}

func finalRead(o objects.Operation) objects.Operation {
	o.Final = true
	return o
}

// gossipStore is a replicated counter or set. A replica applies an update at once, and the other
// replicas learn of it later. For each element of a set, the last update wins.
type gossipStore struct {
	log []objects.Operation
	// has tells for each replica which updates of the log it has.
	has [3]map[int]bool
}

func (s *gossipStore) execute(o *objects.Operation) {
	replica := s.has[o.Client%len(s.has)]
	if o.Action != objects.Count && o.Action != objects.Members {
		replica[len(s.log)], s.log = true, append(s.log, *o)
		return
	}
	for i, u := range s.log {
		if !replica[i] {
			continue
		}
		o.Number, o.Values = o.Number+u.Number, slices.DeleteFunc(o.Values, func(v string) bool { return v == u.Value })
		if u.Action == objects.Insert {
			o.Values = append(o.Values, u.Value)
		}
	}
}

// gossipHistory runs clients against a gossipStore, lets the replicas converge, and reads each of
// them. Updates with an unknown outcome that no read has shown may remain on their own replica.
// If lose is an update, the store acknowledges it at the end and then drops it.
func gossipHistory(r *rand.Rand, update func(n int) objects.Operation, read, lose objects.Operation) []objects.Operation {
	s := &gossipStore{has: [3]map[int]bool{{}, {}, {}}}
	lastRead := 0
	ops := storeRun{
		clients: 5, operations: 40, unknown: 0.1,
		request: func(n int) objects.Operation { return []objects.Operation{update(n), read}[r.IntN(2)] },
		step: func(o *objects.Operation, _ int) bool {
			s.execute(o)
			if o.Action == read.Action {
				lastRead = len(s.log)
			}
			if len(s.log) > 0 {
				s.has[r.IntN(len(s.has))][r.IntN(len(s.log))] = true
			}
			return true
		},
	}.history(r)
	for i, u := range s.log {
		unknown := slices.ContainsFunc(ops, func(o objects.Operation) bool { return o.Call == u.Call && o.Return == objects.Never })
		for _, replica := range s.has {
			replica[i] = replica[i] || !unknown || i < lastRead
		}
	}
	now := int64(1 << 20)
	if lose.Action != "" {
		ops = append(ops, storeDuring(now, now+1, lose))
	}
	for read.Client = range len(s.has) {
		now += 2
		ops = append(ops, storeDuring(now, now+1, finalRead(read)))
		s.execute(&ops[len(ops)-1])
	}
	return ops
}

// Goal: stores that are only eventually consistent pass at that level, fail linearizability with a
// finding that names the level, and fail both if they lose an update. Method: replicas that gossip.
func TestEventualAgainstReplicatedStores(t *testing.T) {
	r := rand.New(rand.NewPCG(6, 6))
	for _, c := range []struct {
		model      objects.Model
		update     func(n int) objects.Operation
		read, lose objects.Operation
	}{
		{objects.Counter, func(int) objects.Operation { return counterAdd(r.Int64N(5)) }, counterRead(0), counterAdd(50)},
		{objects.Counter, func(int) objects.Operation { return counterAdd(r.Int64N(11) - 5) }, counterRead(0), counterAdd(-50)},
		{objects.Set, func(n int) objects.Operation { return setInsert(strconv.Itoa(n)) }, setMembers(), setInsert("lost")},
		{objects.Set, func(int) objects.Operation {
			return []func(string) objects.Operation{setInsert, setRemove}[r.IntN(2)](strconv.Itoa(r.IntN(4)))
		}, setMembers(), setInsert("lost")},
	} {
		stale := 0
		for range 40 * *countsScale {
			ops := gossipHistory(r, c.update, c.read, objects.Operation{})
			require.Nil(t, storeFinding(t, c.model, ops, eventually), "%v", describeHistory(ops))
			if f := storeFinding(t, c.model, ops, objects.Options{}); f != nil {
				require.Equal(t, consistency.Eventual, f.Satisfies)
				stale++
			}
			ops = gossipHistory(r, c.update, c.read, c.lose)
			require.NotNil(t, storeFinding(t, c.model, ops, eventually))
			require.Empty(t, storeFinding(t, c.model, ops, objects.Options{}).Satisfies)
		}
		require.Greater(t, stale, 20)
	}
}

// Goal: what the final reads and the other reads of a counter may return.
func TestEventualCounter(t *testing.T) {
	maybe := func(n int64) objects.Operation { return outcomeUnknown(counterAdd(n)) }
	cases := map[string]storeCase{
		"stale":            {ops: []objects.Operation{counterAdd(2), counterRead(2), counterRead(0), counterRead(2)}},
		"late":             {ops: []objects.Operation{maybe(3), finalRead(counterRead(3)), finalRead(counterRead(0))}},
		"early final read": {ops: []objects.Operation{finalRead(counterRead(0)), counterAdd(1), finalRead(counterRead(1))}},
		"lost": {
			ops: []objects.Operation{counterAdd(2), finalRead(counterRead(0)), finalRead(counterRead(2))},
			why: "a final read returned 0, but the acknowledged additions sum to 2", core: []int64{1},
		},
		"no subset": {
			ops:  []objects.Operation{counterAdd(1), maybe(5), maybe(-3), counterRead(2)},
			why:  "a final read returned 2, but the acknowledged additions sum to 1, and no subset of the 2 unacknowledged additions accounts for the difference",
			core: []int64{3},
		},
		"not attempted yet": {
			ops: []objects.Operation{counterAdd(1), counterRead(2), counterAdd(1), counterRead(2)},
			why: "the counter was 2, but the additions attempted up to that read can only make it 0 to 1", core: []int64{1},
		},
	}
	storeCases(t, objects.Counter, atEventual(cases))
}

func atEventual(cases map[string]storeCase) map[string]storeCase {
	for name, c := range cases {
		c.options = eventually
		cases[name] = c
	}
	return cases
}

// Goal: what the final reads and the other reads of a set may return.
func TestEventualSet(t *testing.T) {
	maybe, with, without := outcomeUnknown(setInsert("a")), finalRead(setMembers("a")), finalRead(setMembers())
	storeCases(t, objects.Set, atEventual(map[string]storeCase{
		"stale": {ops: []objects.Operation{setInsert("a"), setMembers("a"), setMembers(), setMembers("a")}},
		"twice": {
			ops: []objects.Operation{setInsert("a"), setMembers("a", "a")},
			why: `1 element was listed by a read more often than inserted: "a"`, core: []int64{0, 1},
		},
		"late":    {ops: []objects.Operation{maybe, with, without}},
		"lookups": {ops: []objects.Operation{setInsert("a"), setInsert("b"), setContains("a", false), setContains("a", true), setContains("b", true)}},
		"lost": {
			ops: []objects.Operation{setInsert("a"), setInsert("b"), setInsert("c"), with, without},
			why: `3 elements were lost (inserted, but missing from a final read): "b", "c", "a"`, core: []int64{1, 3},
		},
		"seen and lost": {
			ops: []objects.Operation{maybe, setMembers("a"), without},
			why: `1 element was lost (inserted, but missing from a final read): "a"`, core: []int64{1, 2},
		},
		"unexpected": {
			ops: []objects.Operation{setMembers("b"), setInsert("a"), with},
			why: `1 element was in the set without having been inserted: "b"`, core: []int64{0},
		},
		"lost removal": {
			ops: []objects.Operation{setInsert("a"), setRemove("a"), with},
			why: `1 element was removed, but still in a final read: "a"`, core: []int64{1, 2},
		},
		"diverged": {
			ops: []objects.Operation{setInsert("a"), storeDuring(11, 16, setRemove("a")), with, without},
			why: `1 element was in only some of the final reads: "a"`, core: []int64{2, 3},
		},
	}))
}

// Goal: OBJ-2, without a read of the converged state nothing is proved, and the reason says so.
func TestEventualNeedsAFinalRead(t *testing.T) {
	for name, ops := range map[string][]objects.Operation{
		"no read":           {counterAdd(1)},
		"update after read": {counterAdd(1), finalRead(counterRead(1)), counterAdd(1)},
		"concurrent update": {storeDuring(1, 100, setInsert("a")), setMembers()},
		"final read failed": {setInsert("a"), setMembers(), outcomeUnknown(finalRead(setMembers()))},
		"element not read":  {setInsert("a"), setInsert("b"), setContains("a", true)},
	} {
		m := objects.Set
		if ops[0].Action == objects.Add {
			m = objects.Counter
		}
		r, err := objects.Check(m, storeSequence(ops...), eventually)
		require.NoError(t, err)
		require.Empty(t, r.Findings, name)
		require.ErrorIs(t, r.Stopped[""], objects.ErrNoFinalRead, name)
	}
}

// Goal: a final read passes exactly if some subset of the unknown additions explains it. Method:
// all subsets are listed. A tiny memory limit keeps most amounts out of the table of sums.
func TestEventualCounterAgreesWithAllSubsets(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 7))
	for range 500 * *countsScale {
		ops, sums, bound := []objects.Operation{counterAdd(7)}, []int64{7}, 1+r.Int64N(30)
		for range r.IntN(9) {
			amount := r.Int64N(2*bound) - bound/2
			ops = append(ops, outcomeUnknown(counterAdd(amount)))
			for _, sum := range sums {
				sums = append(sums, sum+amount)
			}
		}
		value, o := sums[r.IntN(len(sums))]+r.Int64N(3)-1, eventually
		o.MaxMemory = r.Int64N(3) * 200
		f := storeFinding(t, objects.Counter, storeSequence(append(ops, counterRead(value))...), o)
		require.Equal(t, slices.Contains(sums, value), f == nil, "%d from %v", value, ops)
	}
}

// Goal: thousands of unknown additions with different amounts are decided, and a hopeless subset
// sum ends with the budget.
func TestEventualCounterWithManyUnknownAdditions(t *testing.T) {
	history := func(n int, bound int64) []objects.Operation {
		r := rand.New(rand.NewPCG(8, 8))
		ops, sum := make([]objects.Operation, n), int64(0)
		for i := range ops {
			ops[i] = outcomeUnknown(counterAdd(r.Int64N(bound)))
			sum += ops[i].Number * r.Int64N(2)
		}
		return storeSequence(append(ops, counterRead(sum))...)
	}
	require.Nil(t, storeFinding(t, objects.Counter, history(5000, 1e5), eventually))
	o := eventually
	o.MaxSteps = 5000
	r, err := objects.Check(objects.Counter, history(60, 1<<56), o)
	require.NoError(t, err)
	require.ErrorIs(t, r.Stopped[""], budget.ErrSteps)
}
