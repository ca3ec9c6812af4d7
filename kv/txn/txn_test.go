package txn_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// run executes random transactions under faults, then stops the faults and waits until all
// transactions are resolved.
func (w *world) run() {
	seqs := [numPartitions]uint64{}
	for range 1500 {
		w.step()
		if len(w.clients) < 30 && w.rng.IntN(30) == 0 {
			over := w.rng.Perm(numPartitions)[:2+w.rng.IntN(2)]
			seqs[over[0]]++
			w.clients = append(w.clients, &client{w: w, bit: len(w.clients), coordinator: over[0], over: over, seq: seqs[over[0]], called: w.now})
		}
	}
	w.healed = true
	for range 100_000 {
		w.step()
		if w.atRest() {
			break
		}
	}
	w.check()
}

// Goal: TPC-1, TPC-2, TPC-3, TPC-4, TPC-5, TPC-6 and TPC-7, each transaction is executed once in
// all its partitions or in none, all partitions agree on the order, the client learns the true
// outcome, and no state is left behind. Method: random transactions while leaders change and
// messages are lost, delayed and duplicated. The specification checks each step, and every step of
// the protocol must occur.
func TestTransactionsAreAtomicInABadNetwork(t *testing.T) {
	testsize.Require(t, testsize.Full)
	steps := map[string]int64{}
	for seed := range uint64(150) {
		w := newWorld(t, seed)
		w.slowClients = seed%10 == 9
		w.run()
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
		for step, n := range w.checker.Taken() {
			steps[step] += n
		}
	}
	delete(steps, "ReadPartition") // the world takes no cluster snapshots
	delete(steps, "ListPart")      // and lists nothing
	for step, n := range steps {
		require.Positive(t, n, "step %s never occurred", step)
	}
}

// Goal: TPC-3, a retry of a committed transaction leaves its prepared parts alone, even if the
// coordinator partition first rejects the entry that fetches the saved result. Method: the commit
// request is lost, the client retries, and the coordinator partition is overloaded once.
func TestARejectedRetryDoesNotPrepareAgain(t *testing.T) {
	for seed := range uint64(20) {
		w := newWorld(t, seed)
		w.healed = true
		c := &client{w: w, over: []int{0, 1}, seq: 1}
		w.clients = append(w.clients, c)
		for c.res == nil {
			w.step()
		}
		require.Equal(t, machine.StatusOK, c.res.Status)
		require.Equal(t, 1, w.partitions[1].machine.Txns().Prepared)
		w.inFlight, w.rejections = nil, 1
		c.res, c.next = nil, 0
		for range 100_000 {
			w.step()
			if w.atRest() {
				break
			}
		}
		require.Zero(t, w.rejections)
		w.check()
	}
}

// Goal: TPC-8, transactions that read large values all complete, although only a few are admitted
// at a time. An admission that is not given back would make the others wait forever.
func TestHeavyTransactionsComplete(t *testing.T) {
	for seed := range uint64(10) {
		w := newWorld(t, seed)
		w.heavy = true
		for _, p := range w.partitions {
			w.propose(p, &machine.Command{Kind: machine.CmdApply, Ops: []kvop.Op{{Kind: kvop.Put, Key: []byte("big"), Value: make([]byte, 32<<10)}}}, nil)
			w.commit(p, 1)
		}
		w.run()
	}
}

// Goal: TPC-10, a transaction commits even if each prepare takes longer than Limits.Timeout.
// Method: only the prepares of one partition take time, and the client retries as a real one does.
func TestTransactionOutlastsTheTimeoutOfASlowParticipant(t *testing.T) {
	const tick, prepareTime = 10 * time.Millisecond, 15 * time.Second
	w := newWorld(t, 1)
	w.healed = true
	c := &client{w: w, over: []int{0, 1}, seq: 1}
	slow := w.partitions[1]
	var worked time.Duration
	for c.res == nil || c.res.Status != machine.StatusOK {
		require.Less(t, time.Duration(w.now), 8*prepareTime)
		if c.res != nil {
			c.res = nil
			c.seq++
		}
		c.step()
		w.commit(w.partitions[0], 1)
		if len(slow.proposed) > 0 {
			worked += tick
			if worked >= prepareTime || machine.KindOf(slow.proposed[0].entry.Data) != machine.CmdPrepare {
				worked = 0
				w.commit(slow, 1)
			}
		}
		for len(w.todo) > 0 {
			w.do()
		}
		for len(w.inFlight) > 0 {
			w.deliver()
		}
		w.now = w.now.Add(tick)
		for _, n := range w.nodes {
			n.manager.Turn(w.now)
		}
	}
}

// Goal: TPC-11, all transactions are resolved although one link is cut, and although the relays
// that the nodes have learned stop working. Method: at healing, the cut moves to another link.
func TestTransactionsGoAroundACutLink(t *testing.T) {
	for seed := range testsize.Pick[uint64](5, 30, 30) {
		w := newWorld(t, seed)
		w.cut = func(a, b int) bool {
			if w.healed {
				return min(a, b) == 0 && max(a, b) == 2
			}
			return min(a, b) == 0 && max(a, b) == 1
		}
		w.run()
	}
}

// Goal: TPC-7, a relay that has died keeps no key locked. Method: the coordinator learns a relay,
// and abandons its next transaction after the relay has died.
func TestAbortDoesNotDependOnADeadRelay(t *testing.T) {
	w := newWorld(t, 1)
	w.healed = true
	stepUntil := func(done func() bool) {
		for steps := 0; !done(); steps++ {
			require.Less(t, steps, 100_000)
			w.step()
		}
	}
	coordinator, participant := w.partitions[0], w.partitions[1]
	coordinator.leader = 0
	participant.leader = 1
	w.cut = func(a, b int) bool { return min(a, b) == 0 && max(a, b) == 1 }
	w.clients = []*client{{w: w, over: []int{0, 1}, seq: 1}}
	stepUntil(w.atRest)

	w.clients = []*client{{w: w, over: []int{0, 1}, seq: 2}}
	stepUntil(func() bool { return participant.machine.Txns().Prepared > 0 })
	w.clients = nil
	w.todo = nil // the vote is lost
	w.cut = func(a, b int) bool { return a == 2 || b == 2 }
	w.elect(coordinator)
	coordinator.leader = 0
	stepUntil(w.atRest)
}
