package core

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// storedKeys is the content of a cluster, for an attempt that no other client disturbs.
type storedKeys map[string]Pair

// list is the plain definition of a list.
func (s storedKeys) list(spec *ListSpec) (r Result) {
	keys, size := slices.Sorted(maps.Keys(s)), 0
	if spec.Reverse {
		slices.Reverse(keys)
	}
	for _, key := range keys {
		p := s[key]
		switch {
		case !strings.HasPrefix(key, string(spec.Prefix)) || key < string(spec.From) || len(spec.To) > 0 && key >= string(spec.To):
			continue
		case spec.CountOnly:
		case spec.Limit > 0 && r.Count == spec.Limit || spec.MaxBytes > 0 && size >= spec.MaxBytes:
			r.More = true
			return r
		default:
			if spec.KeysOnly {
				p.Value = nil
			}
			r.Pairs, size = append(r.Pairs, p), size+len(p.Key)+len(p.Value)
		}
		r.Count++
	}
	return r
}

// listIn lists keys in an attempt, and counts the fetches.
func (s storedKeys) listIn(run *TxnRun, spec *ListSpec) (r Result, fetches int, err error) {
	for ; ; fetches++ {
		r, known, err := run.Tx().List(spec)
		if known || err != nil {
			return r, fetches, err
		}
		run.Completed(txnStart, &Completion{Outcome: OK, Result: s.list(run.List(spec).Op.List)})
	}
}

func storedAs(keys ...string) storedKeys {
	s := storedKeys{}
	for i, key := range keys {
		s[key] = Pair{Key: []byte(key), Value: []byte("v"), Version: uint64(i + 1)}
	}
	return s
}

func begun() *TxnRun {
	run := NewTxnRun(TxnSpec{})
	run.Begin(txnStart)
	return run
}

// CORE-30: a list shows the attempt's own writes, and its conditions cover every change that would
// have given another result. Method: random writes and lists, compared with the plain definition;
// then each key is changed in turn.
func TestTxListsSeeOwnWritesAndRequireWhatTheySaw(t *testing.T) {
	keys := []string{"a", "a\x00", "ab", "b", "ba", "c", "\xff"}
	for seed := range uint64(2000) {
		rng := rand.New(rand.NewPCG(seed, 1))
		key := func() []byte { return []byte(keys[rng.IntN(len(keys))]) }
		value := func() []byte { return []byte(strings.Repeat("v", 1+rng.IntN(9))) }
		stored, run := storedKeys{}, begun()
		for i := range rng.IntN(12) {
			k := key()
			stored[string(k)] = Pair{Key: k, Value: value(), Version: uint64(i + 1)}
		}
		own := map[string]*Pair{}
		withOwn := func(base storedKeys) storedKeys {
			view := maps.Clone(base)
			for k, p := range own {
				delete(view, k)
				if p != nil {
					view[k] = *p
				}
			}
			return view
		}
		for range 8 {
			if k := key(); rng.IntN(3) == 0 {
				own[string(k)] = &Pair{Key: k, Value: value()}
				run.Tx().Put(k, own[string(k)].Value, 0)
			} else if rng.IntN(2) == 0 {
				own[string(k)] = nil
				run.Tx().Delete(k)
			}
			spec := &ListSpec{Limit: rng.IntN(4), MaxBytes: rng.IntN(2) * rng.IntN(20), Reverse: rng.IntN(2) == 0, KeysOnly: rng.IntN(4) == 0, CountOnly: rng.IntN(6) == 0}
			*[]*[]byte{&spec.Prefix, &spec.From, &spec.To, new([]byte)}[rng.IntN(4)] = key()
			got, fetches, err := stored.listIn(run, spec)
			require.NoError(t, err)
			want := withOwn(stored).list(spec)
			require.Equal(t, want, got, "seed %d: %+v", seed, spec)
			require.True(t, fetches <= 1 || spec.MaxBytes > 0, "seed %d", seed)
			for _, k := range keys {
				changed := maps.Clone(stored)
				if _, found := stored[k]; found {
					delete(changed, k)
				} else {
					changed[k] = Pair{Key: []byte(k), Version: 99}
				}
				covers := func(it Item) bool { return it.keyRange().Contains([]byte(k)) }
				if other := withOwn(changed).list(spec); other.More != want.More || other.Count != want.Count || fmt.Sprint(other.Pairs) != fmt.Sprint(want.Pairs) {
					require.True(t, slices.ContainsFunc(run.Tx().lists.conditions(), covers), "seed %d: %+v depends on %q", seed, spec, k)
				}
			}
		}
		for _, it := range run.Tx().lists.conditions() {
			versions := func(pairs []Pair) (all []uint64) {
				for _, p := range pairs {
					all = append(all, p.Version)
				}
				return all
			}
			require.Equal(t, versions(stored.list(&ListSpec{From: it.Key, To: it.listed.to}).Pairs), versions(it.listed.pairs), "seed %d", seed)
		}
	}
}

// CORE-30: a limited list depends only on the keys up to the first omitted one, and makes gets of
// those keys free.
func TestALimitedListNarrowsItsRange(t *testing.T) {
	stored, run := storedAs("a", "c", "e", "g"), begun()
	_, _, err := stored.listIn(run, &ListSpec{Limit: 1})
	require.NoError(t, err)
	for key, want := range map[string][]byte{"a": []byte("v"), "b": nil} {
		value, known, _ := run.Tx().Get([]byte(key))
		require.True(t, known)
		require.Equal(t, want, value)
	}
	_, known, _ := run.Tx().Get([]byte("d"))
	require.False(t, known)
	run.Tx().Delete([]byte("a"))
	items := run.Finish(nil).Op.Items
	require.Len(t, items, 2)
	require.Equal(t, RequireRange, items[1].Kind)
	require.Equal(t, "c\x00", string(items[1].listed.to))
}

// CORE-27: one list is consistent by itself, and any further read requires validation.
func TestReadOnlyListsAreValidatedTogether(t *testing.T) {
	stored := storedAs("a", "b")
	attempt := func(prefixes ...string) (*TxnRun, TxnStep) {
		run := begun()
		for _, prefix := range prefixes {
			_, _, err := stored.listIn(run, &ListSpec{Prefix: []byte(prefix)})
			require.NoError(t, err)
		}
		return run, run.Finish(nil)
	}
	_, step := attempt("", "a", "b")
	require.Equal(t, TxnDone, step.Action, "the first list answers the others")

	run, step := attempt("a", "b")
	require.Equal(t, TxnValidate, step.Action)
	require.True(t, step.Op.isRead())
	require.Equal(t, TxnDone, run.Completed(txnStart, succeeded(absent, absent)).Action)

	run, _ = attempt("a", "b")
	require.Equal(t, TxnBackOff, run.Completed(txnStart, conditionFailed("")).Action)
}

func TestInvalidListsOfATransactionFail(t *testing.T) {
	invalid := func(s storedKeys, run *TxnRun, spec ListSpec, want string) {
		t.Helper()
		_, _, err := s.listIn(run, &spec)
		require.ErrorContains(t, err, want)
		require.Equal(t, ReasonInvalid, err.(*Error).Reason)
	}
	stored, run := storedAs("a"), begun()
	invalid(stored, run, ListSpec{From: keyB, To: keyA}, "after its end")
	run.Tx().Increment(keyB, 1)
	invalid(stored, run, ListSpec{}, "not known after an increment")
	r, _, err := stored.listIn(run, &ListSpec{CountOnly: true})
	require.NoError(t, err)
	require.Equal(t, 2, r.Count, "an increment creates its key")

	stored, run = storedAs("b"), begun()
	for i := range MaxTxnListKeys {
		key := fmt.Appendf(nil, "a%d", i)
		stored[string(key)] = Pair{Key: key, Version: 1}
	}
	invalid(stored, run, ListSpec{CountOnly: true}, "at most 100000 keys")
	r, _, err = stored.listIn(run, &ListSpec{Prefix: keyA, CountOnly: true})
	require.NoError(t, err)
	require.Equal(t, MaxTxnListKeys, r.Count)
	invalid(stored, run, ListSpec{Prefix: keyB, CountOnly: true}, "at most 100000 keys")
}
