package memory

import (
	"maps"
	"slices"

	"github.com/holdfastdb/holdfast/kv/limit"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/testsuite/sim/cluster"
)

const (
	// slowEvery is the number of turns between the measurements that concern a whole node, or that
	// allocate memory.
	slowEvery = 16
	// itemsPerEntry keeps the cost of measuring a state machine in proportion to the cost of
	// applying entries: a machine with n items is measured after n/itemsPerEntry entries.
	itemsPerEntry = 8
	// ownCommandBytes is room for the commands that a leader proposes by itself, regardless of
	// REP-8: a feature level, and the lease time.
	ownCommandBytes = 128
	// encodingBytes is room for the encoding of a result, apart from its values.
	encodingBytes = 4 << 10
	// readResultBytes is the size above which a result must have values that its command asked for.
	readResultBytes = 2 << 10
)

// AfterTurn implements rules.TurnHook.
func (c *checker) AfterTurn(m *cluster.Member) {
	n := &c.nodes[m.Number]
	if len(n.read) > 0 {
		clear(n.read)
	}
	if m.Failed() != nil {
		return
	}
	for group := range m.Turned() {
		if r := m.Replica(group); r != nil && !r.Stopped() {
			at := place{c, m.Number, group}
			at.checkQueues(r)
			at.checkMachine(r)
		}
	}
	n.turns++
	if n.turns%slowEvery == 0 {
		place{c, m.Number, 0}.checkNode(m)
	}
}

func (p place) checkQueues(r *replica.Replica) {
	u := r.Usage()
	p.atMost("pending-writes", u.WriteBytes, max(2*p.cfg.MaxUncommittedBytes, u.LargestWrite)+ownCommandBytes, "bytes of pending writes (REP-8)")
	// The view of a cluster snapshot is a read that is never rejected.
	p.atMost("pending-reads", u.Reads, p.cfg.MaxWaitingReads+1, "pending reads")
	p.atMost("exports", u.Exports, p.cfg.Tuning.Replica.OutgoingSnapshots, "outgoing Raft snapshots")
	if u.WriteBytes != u.CountedWriteBytes || u.Reads != u.CountedReads {
		p.violate("accounting/requests", "node %d counts %d bytes of pending writes and %d pending reads, but holds %d and %d",
			p.node, u.CountedWriteBytes, u.CountedReads, u.WriteBytes, u.Reads)
	}
	if r.Applying() > 1 {
		p.checkApplyJob(r)
	}
}

func (p place) checkApplyJob(r *replica.Replica) {
	entries, results := r.ApplyJobBytes()
	p.atMost("apply-entries", entries, p.cfg.MaxApplyBytes, "bytes of entries in an apply job")
	// Results may also share values with the entries, which costs no memory.
	p.atMost("apply-results", results, 4*p.cfg.MaxApplyBytes+entries, "bytes of results in an apply job, before its last result (REP-22)")
}

func (p place) checkMachine(r *replica.Replica) {
	due := p.nodes[p.node].due
	applied, _ := r.Applied()
	if applied < due[p.group] {
		return
	}
	u, large, err := r.MachineUsage()
	due[p.group] = applied + 1 + uint64((u.Sessions+u.SavedResults+u.Leases)/itemsPerEntry)
	l := &p.cfg.Limits
	p.atMost("sessions", u.Sessions, l.MaxSessions, "sessions (MACH-9)")
	p.atMost("saved-results", u.SavedBytes, l.MaxSavedBytes, "bytes of saved results in memory (MACH-9)")
	// Sessions are evicted before an entry is applied, so its result may exceed the limit.
	oneResult := l.MaxResult + l.MaxTxnRead() + encodingBytes
	p.atMost("large-results", u.LargeBytes, l.GroupResultValues*l.MaxValue+oneResult, "bytes of large saved results (MACH-19)")
	p.checkSessionResults(large)
	p.atMost("prepared", u.Prepared, l.MaxPrepared, "prepared transactions")
	if u.Prepared > 1 {
		p.atMost("prepared-bytes", u.PreparedBytes, l.MaxPreparedBytes+u.Prepared*encodingBytes/16, "bytes of prepared operations")
	}
	p.atMost("leases", u.Leases, l.MaxLeases+l.MaxOps-1, "leases")
	for _, user := range slices.Sorted(maps.Keys(u.LeasesByUser)) {
		p.atMost("leases-of-user", u.LeasesByUser[user], (l.MaxLeases+1)/2, "leases of one user (MACH-20)")
	}
	p.atMost("lock-queues", u.LockQueues, l.MaxLockQueues, "indexed lock queues (MACH-25)")
	p.atMost("lock-queues", u.LockQueueBytes, l.MaxLockQueueBytes, "bytes of indexed lock queues (MACH-25)")
	p.atMost("key-counts", u.KeyCountBytes, l.KeyCountBytes, "bytes with which keyspaces count their keys (ETCD-12)")
	p.accounted("state-machine", err)

	history, w := r.Watches().Usage(), &p.cfg.Tuning.Watch
	p.atMost("watch-history", history.HistoryEntries, w.HistoryEntries, "entries in the watch history (HUB-5)")
	p.atMost("watch-history", history.HistoryBytes, w.HistoryBytes, "bytes in the watch history (HUB-5)")
}

// checkSessionResults checks that no session saved a large result while those with lower sequence
// numbers had already reached its limit.
func (p place) checkSessionResults(large []machine.LargeResult) {
	for i, r := range large {
		earlier := 0
		for k := i - 1; r.Bytes > readResultBytes && k >= 0 && large[k].Session == r.Session; k-- {
			if large[k].Index < r.Index {
				earlier += large[k].Bytes
			}
		}
		p.atMost("session-results", earlier, p.cfg.Limits.SessionResultValues*p.cfg.Limits.MaxValue-1,
			"bytes of unacknowledged results in a session that has executed another read (MACH-19)")
	}
}

func (p place) checkNode(m *cluster.Member) {
	front, txns, err := m.Usage()
	t := &p.cfg.Tuning
	p.atMost("transactions", txns.Running, t.Txn.Running, "transactions to coordinate")
	p.atMost("transaction-waiters", front.MostRetries, t.Txn.Waiters, "retries that wait for one write")
	p.atMost("transaction-reads", txns.MostReadBytes, t.Txn.ReadBytes, "bytes in the votes of one transaction")
	p.atMost("heavy-transactions", txns.Admitted, t.Txn.Admitted, "admitted heavy transactions (TPC-8)")
	p.accounted("transactions", err)
	p.atMost("range-reads", front.RangeReads, t.Requests.RangeReads, "range reads")
	p.atMost("kept-cuts", front.KeptCuts, t.Requests.KeptCuts, "cuts that are kept for further pages")
	p.atMost("cluster-snapshots", front.SnapshotViews, t.Requests.Snapshots*len(p.env.Cluster.Groups()), "views of cluster snapshots (NODE-20)")

	watches, settled, writing := 0, true, txns.Running+front.LargeBytes > 0
	for r := range m.Replicas() {
		watches += r.Watches().Usage().Watches
		// A watch whose position is unknown waits as a read, outside the hub.
		u := r.Usage()
		settled, writing = settled && u.Reads == 0, writing || u.WriteBytes > 0
		place{p.checker, p.node, r.Group()}.checkRaft(r)
	}
	p.checkReservations(&front.Reservations, writing)
	p.atMost("watches", watches, t.Requests.Watches, "watches (NODE-22)")
	if front.Watches < watches || settled && front.Watches > watches {
		p.violate("accounting/watches", "node %d counts %d watches, but holds %d", p.node, front.Watches, watches)
	}
}

func (p place) checkRaft(r *replica.Replica) {
	s := r.Raft().Status()
	if s.Durable == s.LastIndex { // entries stay in memory until they are durable
		p.atMost("entry-cache", s.CacheBytes, p.cfg.MaxCacheBytes, "bytes of durable entries in memory")
	}
	for _, peer := range s.Peers {
		p.atMost("inflight", peer.Inflight, p.cfg.MaxInflightAppends, "appends in flight to one follower")
		if peer.InflightBytes >= p.cfg.MaxInflightBytes {
			p.reached[limit.InflightBytes]++
		}
	}
}
