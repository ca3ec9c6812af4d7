package checker_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker"
)

// errGone is a not-found error that the package cannot recognize by its text.
var errGone = errors.New("E42")

const noRead, noneAfter = "no read succeeded on any ", "no read succeeded after a write"

// loseWrites records a store that loses every write to a key, and says so with an error.
func loseWrites(h *checker.History, key string, rounds int) {
	for i := range rounds {
		h.Put(key, i).Done(nil)
		h.Get(key).Saw("", fmt.Errorf("get %s, round %d: %w", key, i, errGone))
	}
}

func healthyKeys(h *checker.History, keys int) {
	for i := range keys {
		h.Put(fmt.Sprint("healthy", i), i).Done(nil)
		h.Get(fmt.Sprint("healthy", i)).Saw(i, nil)
	}
}

// Goal: a history whose reads do not verify its writes fails and says why (GOTEST-1). Method:
// stores that lose writes, next to successful reads that say nothing about those writes.
func TestHistoriesThatProveNothingFail(t *testing.T) {
	requireVerdicts(t, map[string]verdict{
		"every read fails":  {func(h *checker.History) { loseWrites(h, "k", 1) }, noRead + "key"},
		"only writes":       {func(h *checker.History) { h.Put("k", 1).Done(nil) }, "Nothing verifies"},
		"reads never end":   {func(h *checker.History) { h.Put("k", 1).Done(nil); h.Get("k") }, "never ended"},
		"only failed reads": {func(h *checker.History) { h.Get("k").Saw(nil, errGone) }, `"E42"`},
		"another model is read": {func(h *checker.History) {
			h.Add("c", 1).Done(nil)
			healthyKeys(h, 3)
		}, noRead + "counter"},
		"an unrelated key is read": {func(h *checker.History) {
			h.Get("other").Saw(nil, nil)
			loseWrites(h, "k", 1)
		}, noneAfter},
		"only the initial value is read": {func(h *checker.History) {
			h.First("k", "initial")
			h.Get("k").Saw("initial", nil)
			loseWrites(h, "k", 1)
		}, noneAfter},
		"only a cleanup is read": {func(h *checker.History) {
			h.Delete("k").Done(nil)
			h.Get("k").Saw(nil, nil)
			loseWrites(h, "k", 1)
		}, noneAfter},
		"reads only before the writes": {func(h *checker.History) {
			h.Get("k").Saw(nil, nil)
			h.Put("k", 1).Done(nil)
		}, "Read each key after writing it"},
		"most keys are lost": {func(h *checker.History) {
			healthyKeys(h, 1)
			for i := range 5 {
				loseWrites(h, fmt.Sprint("k", i), 1)
			}
		}, "5 of the 6 keys"},
		"one of many keys is lost": {func(h *checker.History) {
			healthyKeys(h, 50)
			loseWrites(h, "k", 10)
		}, `after a write to key "k"`},
	})
}

// Goal: the same holds for queues, locks, custom models and transactions, and for a store that
// loses only some writes (GOTEST-1).
func TestOtherHistoriesThatProveNothingFail(t *testing.T) {
	requireVerdicts(t, map[string]verdict{
		"a queue is always empty": {func(h *checker.History) {
			h.Enqueue("q", 1).Done(nil)
			h.Dequeue("q").Saw(nil, errGone)
		}, "means that the queue is empty"},
		"a queue loses its second value": {func(h *checker.History) {
			h.Enqueue("q", 1).Done(nil)
			h.Enqueue("q", 2).Done(nil)
			h.Dequeue("q").Saw(1, nil)
			h.Dequeue("q").Saw(nil, errors.New("queue is empty"))
		}, `looks like "not found"`},
		"a store loses its second write": {func(h *checker.History) {
			healthyKeys(h, 5)
			h.Put("healthy0", "new").Done(nil)
			h.Get("healthy0").Saw(nil, sql.ErrNoRows)
		}, `looks like "not found"`},
		"every compare-and-set is refused": {func(h *checker.History) {
			h.Put("k", 1).Done(nil)
			h.CompareAndSet("k", 1, 2).Did(false, nil)
		}, noRead},
		"no lock is acquired": {func(h *checker.History) { h.Lock("l", "x").Done(errGone) }, "Did(false, nil)"},
		"a custom model finds nothing": {func(h *checker.History) {
			h.Do("r", register, 1).Saw(nil, nil)
			h.Do("r", register, nil).Saw(nil, sql.ErrNoRows)
		}, "as an output of your model"},
		"transactions read their own writes": {func(h *checker.History) {
			tx := h.Begin()
			tx.Put("k", 1)
			tx.Get("k").Saw(1, nil)
			tx.Done(nil)
		}, noRead},
		"a transaction reads before it writes": {func(h *checker.History) {
			tx := h.Begin()
			tx.Get("k").Saw(nil, nil)
			tx.Put("k", 1)
			tx.Done(nil)
		}, noneAfter},
		"readers never commit": {func(h *checker.History) {
			h.Put("k", 1).Done(nil)
			tx := h.Begin()
			tx.Get("k").Saw(1, nil)
			tx.Rollback()
		}, "did not commit"},
	})
}

// Goal: the explanation quotes the most frequent error and names the fix. Method: errors whose
// outer texts all differ, and a rarer error that comes first.
func TestMostFrequentErrorIsQuoted(t *testing.T) {
	got := judge(t, func(h *checker.History) {
		h.Get("k").Saw(nil, errLost)
		h.Get("k").Saw(nil, errLost)
		loseWrites(h, "k", 7)
	})
	require.Regexp(t, `7 reads \(first at evidence_test.go:\d+\) ended with the error "get k, round 0: E42"`, got)
	require.Contains(t, got, "h.NotFound")
}

// Goal: legitimate tests pass although some of their writes are never verified.
func TestSufficientHistoriesPass(t *testing.T) {
	requireVerdicts(t, map[string]verdict{
		"a key is never read": {func(h *checker.History) {
			healthyKeys(h, 1)
			h.Put("a", 1).Done(nil)
			h.Put("b", 1).Done(nil)
		}, ""},
		"an outage lasts until the end": {func(h *checker.History) {
			healthyKeys(h, 5)
			h.Put("k", 1).Done(nil)
			for range 100 {
				h.Get("k").Saw(nil, context.DeadlineExceeded)
			}
		}, ""},
		"the only read overlaps the write": {func(h *checker.History) {
			put := h.Put("k", 1)
			h.Get("k").Saw(nil, nil)
			put.Done(nil)
		}, ""},
		"clients race to create a key": {func(h *checker.History) {
			h.CompareAndSet("k", nil, 1).Did(true, nil)
			h.CompareAndSet("k", nil, 2).Did(false, nil)
		}, ""},
		"an initial value is deleted": {func(h *checker.History) {
			h.First("k", 1)
			h.Delete("k").Done(nil)
			h.Get("k").Saw(nil, nil)
		}, ""},
		"a rejected write is not seen": {func(h *checker.History) {
			h.Put("k", 1).Done(checker.NotApplied(errLost))
			h.Get("k").Saw(nil, nil)
		}, ""},
		"an unnamed not-found error is truthful": {func(h *checker.History) {
			h.Get("healthy0").Saw(nil, sql.ErrNoRows)
			healthyKeys(h, 1)
		}, ""},
		"an error only resembles not-found": {func(h *checker.History) {
			healthyKeys(h, 1)
			h.Get("healthy0").Saw(nil, errors.New("leader not found"))
			h.Get("healthy0").Saw(nil, checker.NotApplied(errors.New("not found")))
		}, ""},
	})
}

// Goal: random faults cause no false alarm. Method: a correct store with few or many keys, of whose
// operations a fifth fail with an error that the package does not know.
func TestRandomFaultsAreNotMistakenForLostWrites(t *testing.T) {
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 1))
		keys := 1 << (seed % 10)
		require.Empty(t, judge(t, func(h *checker.History) {
			store := map[string]any{}
			for i := range 400 {
				key := fmt.Sprint(random.IntN(keys))
				var err error
				if random.IntN(5) == 0 {
					err = errGone
				}
				if random.IntN(2) == 0 {
					h.Get(key).Saw(store[key], err)
				} else {
					store[key] = i
					h.Put(key, i).Done(err)
				}
			}
		}), "seed %d", seed)
	}
}

// Goal: a named error is the response "nothing is there" for each kind of operation. Method: each
// operation gets the error on an empty object, which passes, and after a write, which is a
// violation. The error is named in both ways, and only after the operations.
func TestNotFoundIsAResponse(t *testing.T) {
	err := fmt.Errorf("wrapped: %w", errGone)
	put := func(h *checker.History) { h.Put("x", 1).Done(nil); h.Get("x").Saw(1, nil) }
	insert := func(h *checker.History) { h.Insert("x", 1).Done(nil); h.Contains("x", 1).Did(true, nil) }
	enqueue := func(h *checker.History) {
		h.Enqueue("x", 1).Done(nil)
		h.Enqueue("x", 2).Done(nil)
		h.Dequeue("x").Saw(1, nil)
	}
	add := func(h *checker.History) { h.Add("x", 1).Done(nil); h.Count("x").Saw(1, nil) }
	push := func(h *checker.History) { h.Append("x", 1).Done(nil); h.List("x").Saw([]int{1}, nil) }
	inTx := func(statement func(*checker.Tx)) func(*checker.History) {
		return func(h *checker.History) { tx := h.Begin(); statement(tx); tx.Done(nil) }
	}
	for name, c := range map[string]struct{ write, miss func(*checker.History) }{
		"Get":       {put, func(h *checker.History) { h.Get("x").Saw("garbage", err) }},
		"Found":     {put, func(h *checker.History) { h.Get("x").Found("", true, checker.NotApplied(err)) }},
		"Delete":    {put, func(h *checker.History) { h.Delete("x").Done(err) }},
		"Count":     {add, func(h *checker.History) { h.Count("x").Saw(-1, err) }},
		"Members":   {insert, func(h *checker.History) { h.Members("x").Saw(nil, err) }},
		"Contains":  {insert, func(h *checker.History) { h.Contains("x", 1).Done(err) }},
		"Remove":    {insert, func(h *checker.History) { h.Remove("x", 1).Done(err) }},
		"Dequeue":   {enqueue, func(h *checker.History) { h.Dequeue("x").Saw(0, err) }},
		"Drain":     {enqueue, func(h *checker.History) { h.Drain("x").Saw(nil, err) }},
		"List":      {push, func(h *checker.History) { h.List("x").Saw(nil, err) }},
		"Tx.Get":    {put, inTx(func(tx *checker.Tx) { tx.Get("x").Saw(0, err) })},
		"Tx.Delete": {put, inTx(func(tx *checker.Tx) { tx.Delete("x").Done(err) })},
		"Tx.List":   {push, inTx(func(tx *checker.Tx) { tx.List("x").Saw(nil, err) })},
	} {
		require.Empty(t, judge(t, func(h *checker.History) {
			c.miss(h)
			c.write(h)
			h.NotFound(sql.ErrNoRows, errGone)
		}), name)
		require.Contains(t, judge(t, func(h *checker.History) {
			c.write(h)
			c.miss(h)
			h.NotFoundFunc(func(e error) bool { return e == err })
		}), "├", name)
	}
}

// Goal: a named error claims no more than it says. Method: the operations for which it does not
// simply mean that the object is empty.
func TestNotFoundOnOtherOperations(t *testing.T) {
	requireVerdicts(t, map[string]verdict{
		"a compare-and-set matches no row": {func(h *checker.History) {
			h.NotFound(sql.ErrNoRows)
			h.Put("k", 1).Done(nil)
			h.CompareAndSet("k", 2, 3).Done(sql.ErrNoRows)
			h.Get("k").Saw(1, nil)
		}, ""},
		"a write may still take effect": {func(h *checker.History) {
			h.NotFound(errGone)
			h.Put("k", 1).Done(errGone)
			h.Get("k").Saw(nil, errGone)
			h.Get("k").Saw(1, nil)
		}, ""},
		"a drain keeps its values": {func(h *checker.History) {
			h.NotFound(errGone)
			h.Enqueue("q", 1).Done(nil)
			h.Drain("q").Saw([]int{1}, errGone)
		}, ""},
		"a custom model": {func(h *checker.History) {
			h.NotFound(errGone)
			h.Do("r", register, nil).Saw(nil, errGone)
		}, "report it to Saw as an output"},
	})
}
