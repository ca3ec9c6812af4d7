package txn_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/consistency"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/holdfastdb/holdfast/internal/testsize"
)

var histories = flag.Uint64("histories", 3000, "number of random histories that are compared with the definition of each level")

// scramble changes a few responses.
func scramble(rng *rand.Rand, h *history.History, s shape) {
	for range 1 + rng.IntN(3) {
		t, other := &h.Transactions[rng.IntN(len(h.Transactions))], &h.Transactions[rng.IntN(len(h.Transactions))]
		op, from := &t.Ops[rng.IntN(len(t.Ops))], &other.Ops[rng.IntN(len(other.Ops))]
		if t.Outcome != history.OK {
			continue
		}
		switch {
		case op.Kind == history.Get && s.someLists && op.Key != from.Key: // would mix lists and values
		case op.Kind == history.Get && from.Kind == history.Get && other.Outcome == history.OK:
			*op = history.TxnOp{Kind: op.Kind, Key: op.Key, Value: from.Value, List: from.List, Found: from.Found, Version: from.Version}
		case op.Kind == history.Get && from.Kind == history.Append:
			op.List = slices.Insert(slices.Clone(op.List), rng.IntN(len(op.List)+1), from.Value)
			op.Found, op.Value = true, ""
		case op.Kind == history.Get && from.Kind == history.Put:
			op.Found, op.Value, op.List, op.Version = true, from.Value, nil, from.Version
		case op.Kind == history.Scan && len(op.Pairs) > 0:
			op.Pairs = op.Pairs[1:]
		case op.Kind == history.Erase && !op.FoundUnknown:
			op.Found, op.Version = !op.Found, 0
		case op.Kind == history.Put && op.Version != 0:
			op.Version = uint64(1 + rng.IntN(6))
		}
	}
}

// guessedHistory returns transactions that read a few keys and then blindly write a few. Each read
// returns the value of a random earlier transaction, so the facts say little and the search
// decides.
func guessedHistory(rng *rand.Rand, deletes bool) *history.History {
	r, written := history.NewRecorder(), map[string][]string{}
	var pending []func()
	for i := range 4 + rng.IntN(2) {
		var ops []history.TxnOp
		for _, key := range []string{"a", "b", "c"} {
			switch values := written[key]; rng.IntN(5) {
			case 0, 1:
				op := history.TxnOp{Kind: history.Get, Key: key}
				op.Found = len(values) > 0 && rng.IntN(8) > 0
				if op.Found {
					op.Value = values[rng.IntN(len(values))]
				}
				ops = append(ops, op)
			case 2, 3:
				if deletes && rng.IntN(2) == 0 {
					ops = append(ops, history.TxnOp{Kind: history.Erase, Key: key, FoundUnknown: true})
					continue
				}
				ops = append(ops, history.TxnOp{Kind: history.Put, Key: key, Value: fmt.Sprint(i)})
				written[key] = append(values, fmt.Sprint(i))
			}
		}
		id := r.InvokeTxn(0, ops, 0)
		pending = append(pending, func() { r.CompleteTxn(id, history.OK, ops, "", 0) })
		if rng.IntN(3) == 0 {
			pending[0]()
			pending = pending[1:]
		}
	}
	for _, complete := range pending {
		complete()
	}
	return r.History(history.Header{})
}

// smallHistory returns a history of at most five small transactions, of a store of any kind. Most
// of them are scrambled.
func smallHistory(seed uint64) (*history.History, shape) {
	rng := rand.New(rand.NewPCG(seed, 1))
	if seed%4 == 0 {
		return guessedHistory(rng, seed%8 == 0), shape{}
	}
	coin := func() bool { return rng.IntN(2) == 0 }
	s := shape{
		isolation: isolation(rng.IntN(int(none) + 1)), clients: 1 + rng.IntN(4), txns: 2 + rng.IntN(4), keys: 1 + rng.IntN(3), ops: 3,
		lists: rng.IntN(3) == 0, scans: coin(), unversioned: coin(), mixed: coin(), repeated: rng.IntN(4) == 0,
		unknown: float64(rng.IntN(3)) / 5, failed: float64(rng.IntN(2)) / 5,
	}
	if !s.lists {
		s.deletes, s.blind = coin(), coin()
		if rng.IntN(4) == 0 {
			s.initial, s.scans = new("0"), false
		} else {
			s.someLists = !s.repeated && coin()
		}
	}
	h := simulate(rng, s)
	if seed%3 != 0 {
		scramble(rng, h, s)
	}
	return h, s
}

// Goal: SER-1, SER-2, SER-3, SER-4, SER-5, SER-7 and SER-8, the checker agrees with the definition
// of each level, names the strongest level that holds, and names anomalies by what they violate
// (SER-6). Method: small random histories against trying all orders.
func TestCheckAgreesWithTheDefinitionOfEachLevel(t *testing.T) {
	testsize.Require(t, testsize.Full)
	strongest := map[consistency.Level]uint64{}
	for seed := range *histories {
		h, s := smallHistory(seed)
		require.NoError(t, h.Validate())
		var holds consistency.Level
		for _, level := range consistency.Isolation() {
			want := satisfies(h, level, s.initial)
			res := txn.Check(h, txn.Options{Consistency: level, Initial: s.initial})
			if s.repeated && !s.unversioned && level == consistency.ReadCommitted || s.repeated && s.lists && level == consistency.ReadUncommitted {
				// At these levels the checker does not use all the information in such histories.
				require.True(t, !want || len(res.Findings) == 0, "seed %d, %s: %+v\n%s", seed, level, res.Findings, listing{h})
				want = len(res.Findings) == 0
			} else {
				require.Empty(t, res.Undecided, "seed %d, %s\n%s", seed, level, listing{h})
				require.Equal(t, want, len(res.Findings) == 0, "seed %d, %s: %+v\n%s", seed, level, res.Findings, listing{h})
			}
			switch {
			case len(res.Undecided) > 0:
			case want:
				holds = level
			default:
				require.Equal(t, holds, res.Satisfies, "seed %d, %s\n%s", seed, level, listing{h})
				require.True(t, fits(res) || s.repeated && res.Findings[0].Anomaly == txn.NoOrder, "seed %d, %s: %+v\n%s", seed, level, res, listing{h})
			}
		}
		strongest[holds]++
	}
	t.Log(strongest)
	for _, level := range append(consistency.Isolation(), "") {
		require.Greater(t, strongest[level], *histories/400, level)
	}
}

// fits reports whether the first finding has a name that the weakest violated level forbids and the
// level below it allows, and whether real time is blamed only in a serializable history.
func fits(res *txn.Result) bool {
	if slices.ContainsFunc(res.Findings, func(f txn.Finding) bool { return f.RealTime != (res.Satisfies == consistency.Serializable) }) {
		return false
	}
	names, restricted := map[consistency.Level][]txn.Anomaly{
		consistency.SnapshotIsolation: {txn.GSingle, txn.GNonadjacent, txn.LostUpdate, txn.Internal},
		consistency.Serializable:      {txn.G2},
	}[res.Violates]
	first := res.Findings[0].Anomaly
	if !restricted && res.Violates != consistency.StrictSerializable {
		return !slices.Contains([]txn.Anomaly{txn.GSingle, txn.GNonadjacent, txn.G2, txn.LostUpdate}, first)
	}
	return !restricted || slices.Contains(names, first)
}

// listing prints a history, but only if an assertion fails and formats its message.
type listing struct{ *history.History }

func (h listing) String() string {
	var b strings.Builder
	for _, x := range h.Transactions {
		fmt.Fprintf(&b, "%d [%d %d] %s:", x.ID, x.Call, x.Return, x.Outcome)
		for _, op := range x.Ops {
			fmt.Fprintf(&b, " %s %s=%s%v found=%v v%d %v;", op.Kind, op.Key, op.Value, op.List, op.Found, op.Version, op.Pairs)
		}
		b.WriteByte('\n')
	}
	return b.String()
}
