package checker_test

import (
	"testing"

	"github.com/holdfastdb/holdfast/checker"
	"github.com/holdfastdb/holdfast/checker/consistency"
)

// commit records a transaction that commits.
func commit(h *checker.History, statements func(tx *checker.Tx)) {
	tx := h.Begin()
	defer tx.Rollback()
	statements(tx)
	tx.Done(nil)
}

const violatesStrict = "the history violates strict-serializable"

// Goal: the end of a transaction decides what its statements mean. Method: a write ends in each
// way, and is then seen or missed by a single read.
func TestOutcomesOfTransactions(t *testing.T) {
	write := func(end func(*checker.Tx), seen any) func(*checker.History) {
		return func(h *checker.History) {
			tx := h.Begin()
			tx.Get("k").Saw(nil, nil)
			tx.Put("k", 1)
			end(tx)
			h.Get("k").Saw(seen, nil)
		}
	}
	done := func(err error) func(*checker.Tx) { return func(tx *checker.Tx) { tx.Done(err) } }
	requireVerdicts(t, map[string]verdict{
		"committed and seen":     {write(done(nil), 1), ""},
		"committed and missed":   {write(done(nil), nil), violatesStrict},
		"unknown and seen":       {write(done(errLost), 1), ""},
		"unknown and missed":     {write(done(errLost), nil), ""},
		"never ended and seen":   {write(func(*checker.Tx) {}, 1), ""},
		"aborted and seen":       {write(done(checker.NotApplied(errLost)), 1), "G1a"},
		"rolled back and seen":   {write((*checker.Tx).Rollback, 1), "G1a"},
		"rolled back and missed": {write((*checker.Tx).Rollback, nil), ""},
		"restarted and seen":     {write(func(tx *checker.Tx) { tx.Restart(); tx.Put("k", 2); tx.Done(nil) }, 1), "G1a"},
		"restarted and replaced": {write(func(tx *checker.Tx) { tx.Restart(); tx.Put("k", 2); tx.Done(nil) }, 2), ""},
		"ended twice":            {write(func(tx *checker.Tx) { tx.Rollback(); tx.Done(nil) }, nil), "reported twice"},
		"used after its end":     {write(func(tx *checker.Tx) { tx.Done(nil); tx.Delete("k") }, 1), "after the end"},
	})
}

// Goal: statements that fail, retries and single operations combine with transactions.
func TestStatements(t *testing.T) {
	requireVerdicts(t, map[string]verdict{
		"failed statements are left out": {func(h *checker.History) {
			h.Put("k", 1).Done(nil)
			commit(h, func(tx *checker.Tx) {
				tx.Get("k").Saw(nil, errLost)
				tx.Put("k", 2).Done(checker.NotApplied(errLost))
				tx.Get("k").Saw(1, nil)
			})
		}, ""},
		"a commit despite an uncertain write": {func(h *checker.History) {
			commit(h, func(tx *checker.Tx) { tx.Put("k", 2).Done(errLost) })
		}, "committed although this write"},
		"results arrive after the commit": {func(h *checker.History) {
			h.Put("k", 1).Done(nil)
			var get *checker.Read
			commit(h, func(tx *checker.Tx) { get = tx.Get("k") })
			get.Saw(2, nil)
		}, violatesStrict},
		"a retry appends the same value": {func(h *checker.History) {
			commit(h, func(tx *checker.Tx) {
				for range 3 {
					tx.Restart()
					tx.List("l").Saw(nil, nil)
					tx.Append("l", 1)
				}
			})
			h.Append("l", 2).Done(nil)
			h.List("l").Saw([]int{1, 2}, nil)
		}, ""},
		"a single read misses an append": {func(h *checker.History) {
			commit(h, func(tx *checker.Tx) { tx.Append("l", 1) })
			h.List("l").Saw(nil, nil)
		}, violatesStrict},
		"a list is named like a key": {func(h *checker.History) {
			commit(h, func(tx *checker.Tx) { tx.Append("x", 1); tx.Delete("x") })
		}, "both a list and a key"},
		"deletes and conditional writes": {func(h *checker.History) {
			h.First("a", 1)
			h.CompareAndSet("a", 1, 2).Did(true, nil)
			h.CompareAndSet("a", 1, 3).Did(false, nil)
			commit(h, func(tx *checker.Tx) { tx.Get("a").Saw(2.0, nil); tx.Put("a", nil); tx.Delete("b") })
			h.CompareAndSet("a", nil, 4).Done(nil)
		}, ""},
	})
}

// Goal: a level that does not apply is not ignored (GOTEST-5).
func TestLevelsThatDoNotApply(t *testing.T) {
	at := func(level consistency.Level, record func(*checker.History)) func(*checker.History) {
		return func(h *checker.History) { record(h); h.Consistency(level) }
	}
	keys := func(h *checker.History) { healthyKeys(h, 1) }
	bank := func(h *checker.History) { h.Balances("b").Saw([]int{1}, nil) }
	requireVerdicts(t, map[string]verdict{
		"eventual keys":       {at(consistency.Eventual, keys), `does not apply to the key "healthy0" at evidence_test.go`},
		"serializable queue":  {at(consistency.Serializable, func(h *checker.History) { h.Dequeue("q").Saw(nil, nil) }), "queue"},
		"serializable Do":     {at(consistency.Serializable, func(h *checker.History) { h.Do("r", register, nil).Saw(0, nil) }), "does not apply"},
		"read committed bank": {at(consistency.ReadCommitted, bank), "does not apply"},
		"snapshot bank":       {at(consistency.SnapshotIsolation, bank), ""},
		"unknown level":       {at("causal", keys), `unknown consistency level "causal"`},
		"another name":        {at("linearizable", keys), ""},
		"the zero value":      {at("", keys), ""},
	})
}
