package objects_test

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/objects"
)

// lockHistory runs a workload on a correct lock. A client releases the lock until it knows that it
// does not hold it, except that it sometimes moves on after a release that succeeded unknown to it.
// name returns the owner for a client's next attempt. If blocking is set, few attempts fail.
func lockHistory(r *rand.Rand, w workload, blocking bool, name func(client, index int) string) []objects.Operation {
	holder, owners, unsure := "", make([]string, w.clients), make([]bool, w.clients)
	w.call = func(client, index int) objects.Operation {
		if unsure[client] {
			return objects.Operation{Action: objects.Release, Value: owners[client]}
		}
		owners[client], unsure[client] = name(client, index), true
		return objects.Operation{Action: objects.Acquire, Value: owners[client]}
	}
	w.execute = func(o *objects.Operation, unknown bool) bool {
		if o.Action == objects.Acquire {
			o.Yes = holder == ""
			if o.Yes {
				holder = o.Value
			}
			unsure[o.Client] = o.Yes || unknown
			return true
		}
		held := holder == o.Value
		unsure[o.Client] = unknown && r.IntN(2) == 0
		if held {
			holder = ""
		}
		return held
	}
	if blocking {
		w.blocked = func(o *objects.Operation) bool { return o.Action == objects.Acquire && holder != "" }
	}
	return w.run(r)
}

// smallLockHistory returns a history that may have been corrupted.
func smallLockHistory(r *rand.Rand, unknown float64, name func(client, index int) string) []objects.Operation {
	ops := lockHistory(r, workload{clients: 1 + r.IntN(4), operations: 3 + r.IntN(13), unknown: unknown}, false, name)
	for len(ops) > 0 && r.IntN(3) == 0 {
		if o := &ops[r.IntN(len(ops))]; o.Action == objects.Acquire {
			o.Yes = !o.Yes
		}
	}
	return disturbTimes(r, ops)
}

// arbitraryLockHistory returns operations of a few owners that follow no protocol.
func arbitraryLockHistory(r *rand.Rand) []objects.Operation {
	ops, owners, length := make([]objects.Operation, 2+r.IntN(13)), 1+r.IntN(3), int64(1)<<r.IntN(5)
	for i := range ops {
		o := &ops[i]
		o.Action, o.Value = objects.Acquire, string(rune('a'+r.IntN(owners)))
		o.Call = int64(3*i) + r.Int64N(3)
		o.Return = o.Call + 1 + r.Int64N(length)
		if r.IntN(2) == 0 {
			o.Action = objects.Release
		}
		o.Yes = r.IntN(2) == 0
		if r.IntN(len(ops)) >= i-2 {
			o.Return = objects.Never
		}
	}
	return ops
}

// Goal: OBJ-1 and OBJ-6, the rules and the witness for locks are never wrong, and rarely leave a
// history to the search. Method: compare with a brute force on small histories with changed answers
// and times, whose owners are clients, are unique, or follow no protocol.
func TestLockAgreesWithBruteForce(t *testing.T) {
	r := rand.New(rand.NewPCG(3, uint64(*referenceScale)))
	var clients, unique, arbitrary referenceTally
	for range 2500 * *referenceScale {
		unknown := []float64{0, 0.15, 0.4}[r.IntN(3)]
		clients.compare(t, objects.Lock, smallLockHistory(r, unknown, func(client, _ int) string { return string(rune('a' + client)) }))
		unique.compare(t, objects.Lock, smallLockHistory(r, unknown, func(_, index int) string { return string(rune('a' + index)) }))
		arbitrary.compare(t, objects.Lock, arbitraryLockHistory(r))
	}
	t.Logf("clients: %+v, unique owners: %+v, arbitrary: %+v", clients, unique, arbitrary)
	for _, n := range []referenceTally{clients, unique, arbitrary} {
		require.Greater(t, min(n.legal, n.illegal), 300)
		require.Less(t, n.searched, (n.legal+n.illegal)/10)
	}
}

// Goal: OBJ-4, each kind of violation of a lock has its own sentence and few operations. Method:
// one minimal history for each, next to similar histories that are correct.
func TestLockFindings(t *testing.T) {
	const overlap, free = `"a" and "b" held the lock at the same time`, `"c" failed to acquire the lock, but nobody held it`
	checkScripted(t, objects.Lock, []scriptedCase{
		{"acquire:a acquire:b release:a release:b", overlap, 4},
		{"acquire:a release:a+ acquire:b . release:b", "", 0},
		{"acquire:a acquire:b release:a?", overlap, 3},
		{"acquire:a release:a? acquire:b", "", 0},
		{"acquire:a acquire:b? release:b release:a", overlap, 4},
		{"acquire:a acquire:a", `"a" acquired the lock again while it still held it`, 2},
		{"acquire:a release:a release:a", `"a" released the lock without holding it`, 2},
		{"acquire:a? acquire:b release:b release:a", "", 0},
		{"release:a? acquire:a? acquire:a acquire:b release:b release:a", "", 0},
		{"release:a? acquire:a? acquire:a acquire:b release:b release:a acquire:a acquire:b release:b release:a", overlap, 4},
		{"acquire:a release:a refused:c acquire:b", free, 4},
		{"acquire:a release:a? refused:c acquire:b", "", 0},
		{"acquire:a? refused:c", "", 0},
		{"acquire:a? refused:c acquire:b", free, 2},
		{"acquire:a? refused:c release:a? acquire:b", "", 0},
		{"acquire:a? refused:c release:a? acquire:b release:b refused:c", free + " (no acquire with an unknown outcome", 3},
	})
}

// largeLockHistory has 32 clients, and 1% unknown outcomes. If broken is set, a new owner acquires
// and releases the lock while another one holds it. Unknown operations of the holder can excuse
// that, so the holder gets a new name, too.
func largeLockHistory(seed uint64, operations int, unique, blocking, broken bool) []objects.Operation {
	r := rand.New(rand.NewPCG(seed, 0))
	ops := lockHistory(r, workload{clients: 32, operations: operations, unknown: 0.01}, blocking, func(client, index int) string {
		if unique {
			return strconv.Itoa(index)
		}
		return strconv.Itoa(client)
	})
	for i := len(ops) * 9 / 10; broken; i++ {
		acquire := &ops[i]
		if !acquire.Yes {
			continue
		}
		release := &ops[i+1+slices.IndexFunc(ops[i+1:], func(o objects.Operation) bool { return o.Client == acquire.Client })]
		if now := acquire.Return; release.Return != objects.Never && release.Call > now+4 {
			acquire.Value, release.Value = "holder", "holder"
			return append(ops,
				objects.Operation{Action: objects.Acquire, Value: "intruder", Yes: true, Call: now + 1, Return: now + 2},
				objects.Operation{Action: objects.Release, Value: "intruder", Call: now + 3, Return: now + 4})
		}
	}
	return ops
}

// Goal: OBJ-6, long histories of a lock need no search, whether attempts fail or wait, and whether
// owners are clients or unique.
func TestLargeLocksNeedNoSearch(t *testing.T) {
	for seed := range uint64(8 * *referenceScale) {
		unique, blocking, broken := seed&1 != 0, seed&2 != 0, seed&4 != 0
		requireFastVerdict(t, objects.Lock, largeLockHistory(seed, 5000, unique, blocking, broken), broken)
	}
}
