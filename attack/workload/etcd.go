package workload

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// Etcd is the name of the workload for etcd's API.
const Etcd = "etcd"

// compactionGap is the least time between two compactions.
const compactionGap = time.Second

// The share of writes that have a random operation beside their put, and that of invalid requests.
var (
	compoundShare    = share{"compound writes", 0.9, 0.1, 0.95}
	etcdInvalidShare = share{"invalid", 0.1, 0.02, 0.4}
)

// etcdWorkload uses ranges, transactions, compactions, watches and leases. The first client of each
// node is its keeper, which holds watches and a lease. The others read, write and compact.
type etcdWorkload struct {
	base
	roles *roles

	mu sync.Mutex
	// start is the keyspace before the first write, and recent is a later state, which requests are
	// drawn to fit. Both are nil until the first read has succeeded.
	start, recent *etcdmodel.Model
	keepers       map[int]*keeper
	// witnessed is the revision up to which a watch has received all changes. Nothing beyond it is
	// compacted, since the check needs those changes.
	witnessed int64
	// pinned has the revision from which the standing watch of each node has started, unless a
	// compaction may overtake that watch.
	pinned map[int]int64
	// deletions are recent revisions with a deletion, in ascending order.
	deletions []int64
	// compacted is the highest revision whose compaction was requested, at the time compactedAt.
	compacted   int64
	compactedAt time.Time
	// surelyCompacted is the highest revision whose compaction was acknowledged.
	surelyCompacted int64
}

func newEtcd(o Options) Workload {
	return &etcdWorkload{base: newBase(o, newKeyring(&o, "e", 1, 0)), roles: newRoles(&o, readShare(0.25)), keepers: map[int]*keeper{}, pinned: map[int]int64{}}
}

func (w *etcdWorkload) locked(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

func (w *etcdWorkload) Probe() driver.Op { return rangeOp(&etcdpb.RangeRequest{Key: []byte(probeKey)}) }

func allKeys() *etcdpb.RangeRequest { return &etcdpb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}} }

// generator returns a generator for the recent state. Its Model is nil before the first read.
func (w *etcdWorkload) generator(random *rand.Rand) etcdmodel.Generator {
	w.mu.Lock()
	defer w.mu.Unlock()
	return etcdmodel.Generator{Rand: random, Model: w.recent}
}

// keeperOf returns nil unless the client is a keeper.
func (w *etcdWorkload) keeperOf(s Session) *keeper {
	if s.Client() != s.Node() { // Clients are assigned to the nodes in turn.
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.keepers[s.Node()] == nil {
		w.keepers[s.Node()] = &keeper{workload: w, session: s, next: w.start.Revision() + 1}
	}
	return w.keepers[s.Node()]
}

func (w *etcdWorkload) Step(ctx context.Context, s Session) {
	g, p := w.generator(s.Rand()), w.mix.next()
	if g.Model == nil {
		w.remember(s.Do(ctx, rangeOp(allKeys())))
	} else if k := w.keeperOf(s); k != nil {
		k.step(ctx, g)
	} else if w.roles.reads(s, p) {
		w.read(ctx, s, g)
	} else if revision := w.nextCompaction(s.Rand()); revision != 0 {
		w.compact(ctx, s, revision)
	} else if p.choosesInvalid(s, etcdInvalidShare) {
		w.sendInvalid(ctx, s)
	} else {
		w.write(ctx, s, g, p)
	}
}

func (w *etcdWorkload) compact(ctx context.Context, s Session, revision int64) {
	if e := s.Do(ctx, etcdOp(&compaction{Revision: revision, Physical: s.Rand().IntN(2) == 0}, false)); e.Outcome == history.OK {
		w.locked(func() { w.surelyCompacted = max(w.surelyCompacted, revision) })
	}
}

// remember takes the result of a read of all keys as the recent state.
func (w *etcdWorkload) remember(e Entry) {
	if e.Outcome != history.OK {
		return
	}
	response := e.Result.Custom.(kvResponse).ResponseRange
	var records []*etcdpb.Record
	for _, kv := range response.Kvs {
		if kv.Lease != 0 {
			records = append(records, &etcdpb.Record{Lease: &etcdpb.LeaseGrantRequest{ID: kv.Lease, TTL: 1}})
		}
		records = append(records, &etcdpb.Record{Kv: kv})
	}
	m := etcdmodel.New(0)
	m.Load(max(1, response.Header.GetRevision()), records)
	w.locked(func() {
		w.recent = m
		if w.start == nil {
			w.start, w.witnessed = m, m.Revision()
		}
	})
}

func (w *etcdWorkload) read(ctx context.Context, s Session, g etcdmodel.Generator) {
	if g.Rand.IntN(3) == 0 {
		w.remember(w.roles.read(ctx, s, rangeOp(allKeys())))
		return
	}
	op := &etcdpb.RequestOp{RequestRange: g.Range()}
	w.restrict(op, g.Rand)
	w.roles.read(ctx, s, rangeOp(op.RequestRange))
}

// write puts a unique value, often in one transaction with a random operation.
func (w *etcdWorkload) write(ctx context.Context, s Session, g etcdmodel.Generator, p phase) {
	op := w.uniquePut(fmt.Sprint("written/", g.Rand.IntN(4)), 0)
	op.RequestPut.PrevKv = g.Rand.IntN(2) == 0
	if other := g.Command().Op; other != nil && p.chooses(s, compoundShare) {
		w.restrict(other, g.Rand)
		txn := txnOf(op, other)
		// The versions of etcd differ in which invalid requests they reject.
		if etcdmodel.Valid(txn) {
			op = txn
		}
	}
	w.roles.write(ctx, s, w.keys, etcdOp(kvRequest{op}, true))
}

func (w *etcdWorkload) uniquePut(key string, lease int64) *etcdpb.RequestOp {
	// The generator's values are decimal, so they never look like this one.
	return &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: []byte(key), Value: []byte("v" + w.keys.value()), Lease: lease}}
}

// Write implements Writer. All operations of this workload count as being on one key.
func (w *etcdWorkload) Write(ctx context.Context, s Session, _ string) Entry {
	return s.Do(ctx, etcdOp(kvRequest{w.uniquePut("written/0", 0)}, true))
}

// restrict removes from a random operation what etcd's guarantees leave open, or what its versions
// answer differently: sorting, filters, and the fields of keys without values.
func (w *etcdWorkload) restrict(op *etcdpb.RequestOp, random *rand.Rand) {
	if r := op.RequestRange; r != nil {
		op.RequestRange = &etcdpb.RangeRequest{Key: r.Key, RangeEnd: r.RangeEnd, Limit: max(0, r.Limit), CountOnly: r.CountOnly}
		if r.Revision > 0 {
			op.RequestRange.Revision = w.oldRevision(random)
		}
	}
	if put := op.RequestPut; put != nil {
		put.Lease = 0 // The lifetime of a lease is checked through its only key.
	}
	for _, nested := range slices.Concat(op.RequestTxn.GetSuccess(), op.RequestTxn.GetFailure()) {
		w.restrict(nested, random)
	}
}

// oldRevision returns a revision of the run that has probably not been compacted, and often the
// oldest one.
func (w *etcdWorkload) oldRevision(random *rand.Rand) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	oldest := max(w.compacted, w.start.Revision()+1)
	if random.IntN(2) == 0 || w.witnessed <= oldest {
		return oldest
	}
	// Watches that start far back would make the history grow quadratically.
	return w.witnessed - random.Int64N(min(w.witnessed-oldest, maxWatchEvents))
}

// nextCompaction returns the revision to compact now, or 0. It prefers the revision of a deletion.
func (w *etcdWorkload) nextCompaction(random *rand.Rand) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	revision := w.witnessed
	for _, pinned := range w.pinned {
		revision = min(revision, pinned)
	}
	if at, _ := slices.BinarySearch(w.deletions, revision+1); at > 0 && random.IntN(3) > 0 {
		revision = w.deletions[at-1]
	}
	if revision <= max(w.compacted, w.start.Revision()) || time.Since(w.compactedAt) < compactionGap {
		return 0
	}
	w.compacted, w.compactedAt = revision, time.Now()
	w.deletions = slices.DeleteFunc(w.deletions, func(r int64) bool { return r <= revision })
	return revision
}

// Final reads all keys. A keeper then waits until its watch has received the last change.
func (w *etcdWorkload) Final(ctx context.Context, s Session) error {
	e, err := Retry(ctx, s, rangeOp(allKeys()))
	if err != nil {
		return err
	}
	w.remember(e)
	if k := w.keeperOf(s); k != nil {
		return k.finish(ctx, e.Result.Custom.(kvResponse).revision())
	}
	return nil
}
