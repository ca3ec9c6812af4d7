package txn_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/txn"
	"github.com/stretchr/testify/require"
)

// explained decides strict serializability by trying every order, and every choice of whether a
// transaction with an unknown outcome took effect. It shares nothing with the package under test.
func explained(txns []history.Transaction, done uint, state map[string]cell, newest map[string]uint64) bool {
	end, answered := history.Never, false
	for i := range txns {
		if done>>i&1 == 0 {
			end = min(end, txns[i].Return)
			answered = answered || txns[i].Outcome == history.OK
		}
	}
	if !answered {
		return true
	}
	for i := range txns {
		if done>>i&1 == 1 || txns[i].Call > end {
			continue
		}
		after, high := maps.Clone(state), maps.Clone(newest)
		if apply(&txns[i], after, high) && explained(txns, done|1<<i, after, high) {
			return true
		}
	}
	return false
}

// apply executes a transaction if its answers agree with the state.
func apply(t *history.Transaction, state map[string]cell, newest map[string]uint64) bool {
	started := map[string]uint64{} // the highest version before the transaction wrote a key
	for i := range t.Ops {
		op := &t.Ops[i]
		old := state[op.Key]
		if t.Outcome != history.OK && (op.Kind == history.Get || op.Kind == history.Scan) {
			continue
		}
		switch op.Kind {
		case history.Get:
			if op.Found != old.found || op.Found && !same(op.Key, old, cell{true, op.Value, op.List, op.Version}, state, newest) {
				return false
			}
			continue
		case history.Scan:
			found := 0
			for k, v := range state {
				if v.found && strings.HasPrefix(k, op.Key) {
					found++
				}
			}
			for _, p := range op.Pairs {
				if !state[p.Key].found || !same(p.Key, state[p.Key], cell{true, p.Value, p.List, p.Version}, state, newest) {
					return false
				}
			}
			if found != len(op.Pairs) {
				return false
			}
			continue
		case history.Erase:
			if t.Outcome == history.OK && !op.FoundUnknown && op.Found != old.found {
				return false
			}
			if !old.found {
				continue
			}
		}
		if _, again := started[op.Key]; !again {
			started[op.Key] = newest[op.Key]
		}
		now := cell{found: op.Kind != history.Erase, value: op.Value, version: op.Version}
		if op.Kind == history.Append {
			now.value, now.list = "", append(slices.Clone(old.list), op.Value)
		}
		if op.Version != 0 {
			if op.Version <= started[op.Key] || op.Version < newest[op.Key] {
				return false
			}
			newest[op.Key] = op.Version
		}
		state[op.Key] = now
	}
	return true
}

// same compares a state with an answer, which may be the first one to tell its version.
func same(key string, old, seen cell, state map[string]cell, newest map[string]uint64) bool {
	if old.value != seen.value || !slices.Equal(old.list, seen.list) {
		return false
	}
	if seen.version == 0 || old.version == seen.version {
		return true
	}
	if old.version != 0 || seen.version <= newest[key] {
		return false
	}
	old.version, newest[key] = seen.version, seen.version
	state[key] = old
	return true
}

// scramble changes a few answers.
func scramble(rng *rand.Rand, h *history.History) {
	for range 1 + rng.IntN(3) {
		t, other := &h.Transactions[rng.IntN(len(h.Transactions))], &h.Transactions[rng.IntN(len(h.Transactions))]
		op, from := &t.Ops[rng.IntN(len(t.Ops))], &other.Ops[rng.IntN(len(other.Ops))]
		if t.Outcome != history.OK {
			continue
		}
		switch {
		case op.Kind == history.Get && from.Kind == history.Get && other.Outcome == history.OK:
			*op = history.TxnOp{Kind: op.Kind, Key: op.Key, Value: from.Value, List: from.List, Found: from.Found, Version: from.Version}
		case op.Kind == history.Get && from.Kind == history.Put:
			op.Found, op.Value, op.List, op.Version = true, from.Value, nil, from.Version
		case op.Kind == history.Scan && len(op.Pairs) > 0:
			op.Pairs = op.Pairs[1:]
		case op.Kind == history.Erase:
			op.Found, op.Version = !op.Found, 0
		case op.Kind == history.Put && op.Version != 0:
			op.Version = uint64(1 + rng.IntN(6))
		}
	}
}

// Goal: SER-1, SER-2, SER-3, SER-4, SER-5 and SER-7, the checker agrees with the definition.
// Method: random histories of at most four small transactions, of stores of all kinds, most of them
// scrambled, against trying all orders.
func TestCheckAgreesWithTryingAllOrders(t *testing.T) {
	const histories = 12_000
	passed, refused := 0, 0
	for seed := range uint64(histories) {
		rng := rand.New(rand.NewPCG(seed, 1))
		coin := func() bool { return rng.IntN(2) == 0 }
		s := shape{
			isolation: isolation(rng.IntN(5)), clients: 1 + rng.IntN(4), txns: 1 + rng.IntN(4), keys: 1 + rng.IntN(2), ops: 3,
			lists: rng.IntN(3) == 0, scans: coin(), untold: coin(), mixed: coin(),
			unknown: float64(rng.IntN(3)) / 4, failed: float64(rng.IntN(2)) / 4,
		}
		if !s.lists {
			s.erases, s.repeated = coin(), rng.IntN(4) == 0
		}
		h := simulate(rng, s)
		if seed%4 != 0 {
			scramble(rng, h)
		}
		require.NoError(t, h.Validate())
		var live []history.Transaction
		for _, x := range h.Transactions {
			if x.Outcome != history.Failed {
				live = append(live, x)
			}
		}
		want := explained(live, 0, map[string]cell{}, map[string]uint64{})
		res := txn.Check(h, txn.Options{})
		require.Empty(t, res.Undecided, "seed %d\n%s", seed, listing{h})
		require.Equal(t, want, len(res.Findings) == 0, "seed %d: %+v\n%s", seed, res.Findings, listing{h})
		if want {
			passed++
		} else {
			refused++
		}
	}
	require.Greater(t, passed, histories/2)
	require.Greater(t, refused, histories/10)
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
