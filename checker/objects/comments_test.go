package objects_test

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/objects"
)

// commentsHistory runs tables of comments whose reads lag behind by a few inserts. A new table
// begins after so many operations. With one shard, reads show a prefix of the commit order. With
// more, each shard lags by itself, so that a read can show an insert without an earlier one.
func commentsHistory(r *rand.Rand, run storeRun, perTable int, reads float64, shards int, value func(n int) string) []objects.Operation {
	logs := map[string][]string{}
	run.request = func(n int) objects.Operation {
		if r.Float64() < reads {
			return objects.Operation{Object: strconv.Itoa(n / perTable), Action: objects.Members}
		}
		return objects.Operation{Object: strconv.Itoa(n / perTable), Action: objects.Insert, Value: value(n)}
	}
	run.step = func(o *objects.Operation, _ int) bool {
		log := logs[o.Object]
		visible := func() int { return max(0, len(log)-r.IntN(8)) }
		switch {
		case o.Action == objects.Insert:
			logs[o.Object] = append(log, o.Value)
		case shards == 1:
			o.Values = slices.Clip(log[:visible()])
		default:
			for shard := range shards {
				for i, n := shard, visible(); i < n; i += shards {
					o.Values = append(o.Values, log[i])
				}
			}
		}
		return true
	}
	return run.history(r)
}

// commentsAllowed is the definition: each value of a read has an insert that had begun, and whose
// predecessors the read shows, too.
func commentsAllowed(ops []objects.Operation, read *objects.Operation) bool {
	return !slices.ContainsFunc(read.Values, func(v string) bool {
		return !slices.ContainsFunc(ops, func(insert objects.Operation) bool {
			missed := func(o objects.Operation) bool {
				return o.Action == objects.Insert && o.Return < insert.Call && !slices.Contains(read.Values, o.Value)
			}
			return insert.Action == objects.Insert && insert.Value == v && insert.Call < read.Return && !slices.ContainsFunc(ops, missed)
		})
	})
}

// Goal: the check of comments is exactly its definition. Method: small histories with unknown
// outcomes, repeated ids, lagging shards and invented ids, against nested loops.
func TestCommentsAgreeWithTheirDefinition(t *testing.T) {
	violations := 0
	for seed := range 1000 * *storeRunScale {
		r := rand.New(rand.NewPCG(uint64(seed), 5))
		value := strconv.Itoa
		if seed%3 == 0 {
			value = func(int) string { return strconv.Itoa(r.IntN(5)) }
		}
		ops := commentsHistory(r, storeRun{clients: 1 + r.IntN(4), operations: 4 + r.IntN(16), unknown: 0.2}, 100, 0.3, 1+r.IntN(2), value)
		if o := &ops[r.IntN(len(ops))]; o.Action == objects.Members {
			o.Values = append(o.Values, strconv.Itoa(r.IntN(len(ops))))
		}
		wrong := func(o objects.Operation) bool { return o.Return != objects.Never && !commentsAllowed(ops, &o) }
		f := storeFinding(t, objects.Comments, ops, objects.Options{})
		require.Equal(t, slices.ContainsFunc(ops, wrong), f != nil, "seed %d", seed)
		if f != nil {
			violations++
			require.True(t, slices.ContainsFunc(f.Operations, wrong), "seed %d", seed)
		}
	}
	require.Greater(t, violations, 200)
}

// Goal: stale reads of one commit order pass, although they are not linearizable, and shards that
// lag independently fail. Method: simulated stores.
func TestCommentsAgainstStores(t *testing.T) {
	for seed := range 10 * *storeRunScale {
		r := rand.New(rand.NewPCG(uint64(seed), 6))
		run := storeRun{clients: 4, operations: 300, unknown: 0.05}
		stale := commentsHistory(r, run, 300, 0.5, 1, strconv.Itoa)
		require.Nil(t, storeFinding(t, objects.Comments, stale, objects.Options{}))
		require.NotNil(t, storeFinding(t, objects.Set, stale, objects.Options{}))
		require.NotNil(t, storeFinding(t, objects.Comments, commentsHistory(r, run, 300, 0.5, 3, strconv.Itoa), objects.Options{}))
	}
}

// Goal: a finding about comments names both inserts, and a gap takes precedence over unknown ids,
// which any excerpt of a history has. Method: one history for each sentence.
func TestCommentsFindings(t *testing.T) {
	insert := func(v string) objects.Operation { return objects.Operation{Action: objects.Insert, Value: v} }
	read := func(v ...string) objects.Operation { return objects.Operation{Action: objects.Members, Values: v} }
	type ops = []objects.Operation
	storeCases(t, objects.Comments, map[string]storeCase{
		"concurrent inserts": {ops: ops{storeDuring(1, 22, insert("1")), insert("2"), read("2"), read("1"), read()}},
		"gap": {
			ops: ops{read("7"), insert("1"), insert("2"), read("7", "2"), read("2", "2")}, core: []int64{1, 2, 3},
			why: `a read (operation :index 3) shows "2" but not "1", although the insert of "1" (operation :index 1) had completed ` +
				`before the insert of "2" (operation :index 2) began; 2 of 3 reads are wrong in this way`,
		},
		"phantom": {ops: ops{read("7")}, core: []int64{0}, why: `a read (operation :index 0) shows "7", which nobody inserted or whose insert failed`},
		"future": {
			ops: ops{read("1"), insert("1")}, core: []int64{0, 1},
			why: `a read (operation :index 0) shows "1", but it returned before the insert of that value (operation :index 1) began`,
		},
	})
}

// BenchmarkMillionComments checks a million operations of 32 clients, 1 % of them without an answer
// and half of them reads, on tables of 500 operations each.
func BenchmarkMillionComments(b *testing.B) {
	run := storeRun{clients: 32, operations: 1_000_000, unknown: 0.01}
	storeBenchmark(b, objects.Comments, commentsHistory(rand.New(rand.NewPCG(1, 6)), run, 500, 0.5, 1, strconv.Itoa))
}
