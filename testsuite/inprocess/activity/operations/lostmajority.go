package operations

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/scenario"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
)

const (
	// doomedKeys begins the keys that are written while the majority is lost.
	doomedKeys = "doomed/"
	doomedLock = "doomed"
	// recoveredName and recoveredDir are the name and the data directory of the new cluster.
	recoveredName = "recovered"
	recoveredDir  = "recovered"
)

// lostMajority ends a run with the permanent loss of most nodes under load, and recovers a new
// cluster from the disks of the others. It checks what docs/runbooks/majority-lost.md promises.
type lostMajority struct {
	run    *inprocess.Run
	random *rand.Rand
	// client stays connected to the old cluster's addresses.
	client *client.Client
	// terms has the term of each group before the first write.
	terms map[uint64]uint64
	// committed has the highest index in each group that a survivor knew to be committed.
	committed map[uint64]uint64
	lease     doomedLease
	// revision is that of doomedEtcdKey, or 0.
	revision int64

	// confirmed counts the writes that are known to be applied.
	confirmed atomic.Int64

	mu     sync.Mutex
	writes map[string]*doomedWrite
	// token is the highest fencing token, and sessions has the sessions of the first partition.
	token    uint64
	sessions []uint64
}

// doomedWrite is the only write of a key. The value is the key.
type doomedWrite struct {
	// impossible is set if the write belongs to a transaction whose condition cannot hold.
	impossible bool
	// inTxn is set for a confirmed write of a transaction.
	inTxn bool
	// The key was known to have version at index in group. They are 0 if that was never confirmed.
	group, index, version uint64
}

// LosesMajority reports whether a run ends with a recovery.
func LosesMajority(r *inprocess.Run) bool {
	return r.Stream("loses-majority").IntN(5) < 2 && r.Plan.Nodes > 1 && r.Plan.Restored == nil && !r.Plan.Has(plan.HangDisk)
}

// NewLostMajority ends a run with the loss of its majority, and a recovery.
func NewLostMajority(r *inprocess.Run) *inprocess.Activity {
	if !LosesMajority(r) {
		return nil
	}
	l := &lostMajority{
		run: r, random: r.Stream("lost-majority"), terms: map[uint64]uint64{}, committed: map[uint64]uint64{}, writes: map[string]*doomedWrite{},
	}
	return &inprocess.Activity{Finale: l.play}
}

func (l *lostMajority) violate(aspect, format string, args ...any) {
	l.run.Report(verdict.Violationf(oracle.OracleRecovery, aspect, format, args...))
}

func (l *lostMajority) play(ctx context.Context) (err error) {
	survivors := l.chooseSurvivors()
	if len(survivors) == 0 {
		return nil
	}
	if l.client, err = l.run.Operator.DialUnlimited(ctx); err != nil {
		return err
	}
	defer l.client.Close()
	l.revision = l.writeKeyspace(ctx, survivors[0])
	l.holdLocks(ctx, survivors[0])
	l.lose(ctx, survivors)
	inspections, p := l.decide(survivors)
	if p == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	for _, n := range p.Nodes {
		if !l.convert(ctx, p, l.run.Cluster.Node(int(n.ID))) {
			return ctx.Err()
		}
	}
	c := newRecovered(l, p, inspections)
	if err := c.check(ctx); err != nil {
		return fmt.Errorf("the recovered cluster: %w\n%s", err, c.Cluster.Describe())
	}
	l.run.Count("clusters recovered", 1)
	return nil
}

// chooseSurvivors returns one or two nodes that have replicas. Damaged data cannot be recovered.
func (l *lostMajority) chooseSurvivors() (nodes []*inprocess.Node) {
	statuses := l.run.Cluster.Statuses()
	for _, st := range statuses {
		n := l.run.Cluster.Node(int(st.Node))
		hasData := slices.ContainsFunc(st.Groups, func(g *kvpb.GroupStatus) bool { return g.Applied > 0 })
		// A node that was removed during a restore has only a part of the backup, which no cluster
		// may serve.
		halfRestored := slices.ContainsFunc(st.Groups, (*kvpb.GroupStatus).GetRestoring)
		if hasData && !halfRestored && !n.IsDamaged() && st.Refused == "" {
			nodes = append(nodes, n)
		}
	}
	for _, group := range l.run.Cluster.Groups() {
		_, leader := scenario.LeaderOf(statuses, group)
		l.terms[group] = leader.GetTerm()
	}
	l.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes[:min(len(nodes), 1+l.random.IntN(max(1, min(2, len(nodes)-2))))]
}

// lose stops the survivors one after the other while clients write, and then all other nodes.
func (l *lostMajority) lose(run context.Context, survivors []*inprocess.Node) {
	r := l.run
	r.Logf("LOSING THE MAJORITY, except %v", survivors)
	ctx, cancel := context.WithCancel(run)
	var wg sync.WaitGroup
	// The pace keeps the number of writes independent of the plan's timeouts.
	pace := r.Plan.Settings.ElectionTimeout / 4
	for i, step := range []func(context.Context, string){l.put, l.put, l.transact, l.lock} {
		wg.Go(func() {
			for n := 0; sleep.For(ctx, inprocess.UpTo(2*pace)); n++ {
				attempt, cancel := context.WithTimeout(ctx, 25*pace)
				step(attempt, fmt.Sprintf("%s%d-%d", doomedKeys, i, n))
				cancel()
			}
		})
	}
	witness := plan.Pick(l.random, r.Cluster.Nodes...)
	if r.Plan.Sharded() && l.random.IntN(2) == 0 {
		delay := plan.Between(l.random, pace, 10*pace)
		wg.Go(func() { l.drain(ctx, witness, delay) })
	}
	sleep.For(ctx, 5*pace)
	for _, n := range survivors {
		sleep.For(ctx, plan.Between(l.random, pace, 4*pace))
		l.stop(n)
	}
	if l.random.IntN(4) > 0 { // the other nodes acknowledge writes that will be lost
		wg.Go(func() { l.openSessions(ctx) })
		until, enough := r.Now()+60*pace, l.confirmed.Load()+10+l.random.Int64N(40)
		for l.confirmed.Load() < enough && r.Now() < until && sleep.For(ctx, pace) {
		}
	}
	for _, n := range r.Cluster.Nodes {
		n.PowerLoss()
	}
	cancel()
	wg.Wait()
}

// stop ends a survivor, and records what it knew to be committed. After an election another
// survivor may have a newer log without those entries, so only the first term counts.
func (l *lostMajority) stop(n *inprocess.Node) {
	for _, g := range n.Status().GetGroups() {
		if g.Term == l.terms[g.Group] {
			l.committed[g.Group] = max(l.committed[g.Group], min(g.Commit, g.Durable))
		}
	}
	if l.random.IntN(3) == 0 {
		n.Stop()
	}
	n.PowerLoss()
}

// drain starts moving the replicas of a node.
func (l *lostMajority) drain(ctx context.Context, n *inprocess.Node, delay time.Duration) {
	o := inprocess.NewOperator(l.run)
	defer o.Close()
	sleep.For(ctx, delay)
	o.Insist(ctx, func(ctx context.Context, _ *inprocess.Node, c kvpb.ClusterClient) bool {
		_, err := c.ManageNode(ctx, &kvpb.ManageNodeRequest{Node: uint64(n.Number), Action: kvpb.NodeAction_DRAIN})
		return err == nil
	})
}

func (l *lostMajority) record(key string, w doomedWrite) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writes[key] = &w
}

// confirm records the result of a write, or of a read that found the key.
func (l *lostMajority) confirm(key string, res *client.Result, inTxn bool) {
	l.confirmed.Add(1)
	l.record(key, doomedWrite{inTxn: inTxn, group: max(res.Partition, 1), index: res.Index, version: res.Version})
}

func (l *lostMajority) put(ctx context.Context, key string) {
	l.record(key, doomedWrite{})
	if res, err := l.client.Put(ctx, []byte(key), []byte(key)); err == nil {
		l.confirm(key, &res, false)
	}
}

// transact writes two keys in a transaction. It reads them afterwards, because partitions may be
// recovered to different points in time: a key is only safe once its own partition has written it.
func (l *lostMajority) transact(ctx context.Context, name string) {
	keys, impossible := []string{name + "a", name + "b"}, rand.IntN(3) == 0
	var items []client.Item
	for _, key := range keys {
		l.record(key, doomedWrite{impossible: impossible})
		items = append(items, client.Item{Kind: client.KindPut, Key: []byte(key), Value: []byte(key)})
	}
	if impossible {
		items = append(items, client.Item{Kind: client.KindRequireValue, Key: []byte(name), ExpectValue: []byte(name)})
	}
	if _, err := l.client.Batch(ctx, items); err != nil || impossible {
		return
	}
	for _, key := range keys {
		if res, err := l.client.Get(ctx, []byte(key)); err == nil && res.Found {
			l.confirm(key, &res, true)
		}
	}
}

var doomedLockOptions = client.LockOptions{TTL: time.Second}

func (l *lostMajority) lock(ctx context.Context, _ string) {
	if lock, err := l.client.TryLock(ctx, doomedLock, doomedLockOptions); err == nil {
		l.token = max(l.token, lock.Token())
		_ = lock.Unlock(ctx) // the lock expires otherwise
	}
}

// sessionsPerCluster is how many sessions are opened before and after the recovery, to compare
// their IDs.
const sessionsPerCluster = 12

// openSessions opens sessions in entries that no survivor has.
func (l *lostMajority) openSessions(ctx context.Context) {
	c := l.run.Cluster
	leader := c.Leader(1)
	for leader == nil && sleep.For(ctx, c.Plan.Settings.Heartbeat) {
		leader = c.Leader(1)
	}
	if leader == nil {
		return
	}
	if conn, err := l.run.Operator.DialGRPC(leader); err == nil {
		defer conn.Close()
		l.sessions = openSessions(ctx, kvpb.NewKVClient(conn))
	}
}

func openSessions(ctx context.Context, kv kvpb.KVClient) (ids []uint64) {
	for range sessionsPerCluster {
		if resp, err := kv.Do(ctx, &kvpb.Request{Kind: kvpb.RequestKind_OPEN_SESSION, Partition: 1}); err == nil && resp.Code == kvpb.Code_OK {
			ids = append(ids, resp.Session)
		}
	}
	return ids
}
