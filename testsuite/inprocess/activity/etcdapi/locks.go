package etcdapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

const (
	contendedName = "lock"
	contenders    = 3
	// contendedRounds is about how often the lock would change hands until healing, without faults.
	contendedRounds = 30
)

// etcdLocks lets clients contend for one name through Lock, through Campaign, and with keys of
// their own. Their leases never expire, so no fault excuses a second holder or a lost key.
type etcdLocks struct {
	run *inprocess.Run
	// holder is the lease of the client that believes that it has the lock, or 0.
	holder atomic.Int64
	// done is closed when all clients have had the lock after healing.
	done chan struct{}
}

const lockedKeyspace = "locked"

// NewLocks is part of a third of the runs that can serve a new keyspace.
func NewLocks(r *inprocess.Run) *inprocess.Activity {
	if r.Stream("etcd locks").IntN(3) != 0 || r.BeginsWithRestore() || !r.Plan.ReachesMaxLevel() {
		return nil
	}
	r.Cluster.ServeKeyspace(lockedKeyspace)
	l := &etcdLocks{run: r, done: make(chan struct{})}
	return &inprocess.Activity{Monitor: l.work, Finish: l.finish}
}

func (l *etcdLocks) work(ctx context.Context) {
	defer close(l.done)
	endpoints := l.run.DialKeyspace(lockedKeyspace)
	defer endpoints.Close()
	var working sync.WaitGroup
	for i := range contenders {
		c := &contender{etcdLocks: l, endpoints: endpoints, random: l.run.Stream(fmt.Sprint("etcd locks/client ", i))}
		working.Go(func() {
			for ctx.Err() == nil && !c.healed() {
				c.round(ctx)
			}
			c.round(ctx)
		})
	}
	working.Wait()
}

func (l *etcdLocks) finish(ctx context.Context) error {
	select {
	case <-l.done:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("not all clients have had the lock after healing; its holder is %x", l.holder.Load())
	}
}

func (l *etcdLocks) healed() bool { return l.run.Now() >= l.run.Plan.HealAt }

func (l *etcdLocks) violate(format string, args ...any) {
	l.run.Report(verdict.Violationf(Oracle, "lock", format, args...))
}

// contender is one client of etcdLocks.
type contender struct {
	*etcdLocks
	endpoints inprocess.EtcdEndpoints
	random    *rand.Rand
	// node is the index of the endpoint that gets the next call.
	node int
	// lease and key are new in each round, so that a delayed request cannot affect a later one.
	lease int64
	key   []byte
}

func (c *contender) port() etcdtest.Client {
	port := c.endpoints[c.node%len(c.endpoints)]
	port.JSON = c.random.IntN(4) == 0
	return port
}

// call makes a call, and moves on to the next node if it fails.
func (c *contender) call(ctx context.Context, m etcdtest.Method, req, resp proto.Message) error {
	ctx, cancel := context.WithTimeout(ctx, inprocess.EtcdPatience)
	defer cancel()
	port := c.port()
	err := port.Call(ctx, m, req, resp)
	c.run.NoteEtcdCall(m, port.JSON, err == nil)
	if err != nil {
		c.node++
	}
	return err
}

// pause takes a random time, which is short after healing.
func (c *contender) pause(ctx context.Context) {
	longest := 20 * time.Millisecond
	if !c.healed() {
		longest += 2 * c.run.Plan.HealAt / contendedRounds
	}
	sleep.For(ctx, plan.Between(c.random, time.Millisecond, longest))
}

// round takes the lock, holds it for a while, and releases it.
func (c *contender) round(ctx context.Context) {
	c.node = c.random.IntN(len(c.endpoints))
	granted := &etcdpb.LeaseResponse{}
	err := inprocess.Persist(ctx, func(ctx context.Context) error {
		return c.call(ctx, etcdtest.Grant, &etcdpb.LeaseGrantRequest{TTL: LastingTTL}, granted)
	})
	if err != nil {
		return
	}
	c.lease = granted.ID
	c.key = fmt.Appendf(nil, "%s/%x", contendedName, c.lease)
	if inprocess.Persist(ctx, plan.Pick(c.random, c.lockByService, c.lockByService, c.lockByKeys)) != nil {
		return
	}
	if other := c.holder.Swap(c.lease); other != 0 {
		c.violate("lease %x got the lock while lease %x held it", c.lease, other)
	}
	c.pause(ctx)
	leader := c.checkHeld(ctx)
	c.holder.Store(0)

	// If these calls fail, the end of the lease releases the lock.
	if c.random.IntN(2) == 0 {
		_ = c.call(ctx, etcdtest.Unlock, &etcdpb.UnlockRequest{Key: c.key}, &etcdpb.Empty{})
	} else if leader != nil {
		_ = c.call(ctx, etcdtest.Resign, &etcdpb.ResignRequest{Leader: leader}, &etcdpb.Empty{})
	}
	_ = inprocess.Persist(ctx, func(ctx context.Context) error { // It only fails at the end of the run.
		err := c.call(ctx, etcdtest.Revoke, &etcdpb.LeaseRequest{ID: c.lease}, &etcdpb.Empty{})
		if status.Code(err) == codes.NotFound {
			return nil
		}
		return err
	})
}

// lockByService calls Lock or Campaign. It often makes the same call at a second node too, and
// abandons the slower one, whose clean-up must not take the lock away.
func (c *contender) lockByService(ctx context.Context) error {
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithTimeout(ctx, inprocess.EtcdPatience)
	defer cancel()
	m := plan.Pick(c.random, etcdtest.Lock, etcdtest.Campaign)
	req := &etcdpb.LockRequest{Name: []byte(contendedName), Lease: c.lease} // Campaign has the same fields.
	results := make(chan error, 2)
	nodes := plan.Pick(c.random, 1, 2, 2)
	for i := range nodes {
		port := c.port()
		if i > 0 {
			port = plan.Pick(c.random, c.endpoints...)
		}
		calls.Go(func() {
			err := port.Call(ctx, m, req, &etcdpb.Empty{})
			c.run.NoteEtcdCall(m, port.JSON, err == nil)
			results <- err
		})
	}
	var err error
	for range nodes {
		err = <-results
		if err == nil {
			c.run.Count("etcd locks acquired beside an abandoned call", int64(nodes-1))
			return nil
		}
	}
	c.node++
	return err
}

// lockByKeys succeeds if the client's key is the oldest, which is the rule of clientv3/concurrency.
func (c *contender) lockByKeys(ctx context.Context) error {
	oldest := AllKeys()
	oldest.SortTarget = etcdpb.RangeRequest_CREATE
	txn := &etcdpb.TxnRequest{Success: []*etcdpb.RequestOp{{RequestPut: &etcdpb.PutRequest{Key: c.key, Lease: c.lease}}, {RequestRange: oldest}}}
	resp := &etcdpb.TxnResponse{}
	if err := c.call(ctx, etcdtest.Txn, txn, resp); err != nil {
		return err
	}
	if !bytes.Equal(resp.Responses[1].ResponseRange.Kvs[0].Key, c.key) {
		c.pause(ctx)
		return errors.New("the lock is taken")
	}
	return nil
}

// checkHeld requires that the election names the holder, and lets it proclaim. It returns nil if it
// has not learned the leader's key.
func (c *contender) checkHeld(ctx context.Context) *etcdpb.LeaderKey {
	m := plan.Pick(c.random, etcdtest.Leader, etcdtest.Observe)
	resp := &etcdpb.LeaderResponse{}
	err := c.call(ctx, m, &etcdpb.LeaderRequest{Name: []byte(contendedName)}, resp)
	if err != nil && status.Convert(err).Message() != "election: no leader" {
		return nil
	}
	if !bytes.Equal(resp.Kv.GetKey(), c.key) {
		c.violate("lease %x holds the lock, but %s returned {%v} (%v)", c.lease, m.Name, resp.Kv, err)
		return nil
	}
	c.run.Count("holders of etcd locks checked", 1)
	leader := &etcdpb.LeaderKey{Key: c.key, Rev: resp.Kv.CreateRevision, Lease: c.lease}
	proclaimed := &etcdpb.HeaderResponse{}
	err = c.call(ctx, etcdtest.Proclaim, &etcdpb.ProclaimRequest{Leader: leader, Value: c.key}, proclaimed)
	if status.Convert(err).Message() == "election: not leader" {
		c.violate("lease %x holds the lock, but has lost its key", c.lease)
	}
	if err == nil && c.random.IntN(3) == 0 { // This ends the watches of waiters whose nodes lag.
		_ = c.call(ctx, etcdtest.Compact, &etcdpb.CompactionRequest{Revision: proclaimed.Header.Revision}, &etcdpb.Empty{})
	}
	return leader
}
