package etcdapi

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/etcdcheck"
	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/server"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/etcddialog"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

const (
	crowdClients = 4
	// Each client makes about crowdCalls calls until healing, and as many afterwards. Those follow
	// each other at once, so that they overlap.
	crowdCalls = 20
	// shortTTL is the least TTL of a lease, in seconds. No run reaches LastingTTL.
	shortTTL   = 2
	LastingTTL = 1_000_000
	// ShortLivedKeys begins the keys whose leases have shortTTL.
	ShortLivedKeys = "short/"
)

// CrowdedKeyspace is the keyspace of the crowd.
const CrowdedKeyspace = "chaos-2"

// etcdCrowd makes concurrent calls on a keyspace, with leases that expire. It only records their
// results. A watch supplies the order of the writes, in which the model executes them at the end.
type etcdCrowd struct {
	run       *inprocess.Run
	endpoints inprocess.EtcdEndpoints
	// recorder receives all changes, and nothing is compacted before it has.
	recorder  *etcdWatch
	watches   []*etcdWatch
	snapshots snapshotJob
	// sentLarge is set once a request has exceeded etcd's default size.
	sentLarge atomic.Bool
	// done is closed when the clients have made their calls, which stop ends early.
	done    chan struct{}
	stopped context.Context
	stop    context.CancelFunc

	mu sync.Mutex
	// calls has the writes, and the ranges that have succeeded.
	calls  []etcdcheck.Call
	leases []*crowdLease
	// seen has each revision that was the highest in any response so far.
	seen []seenRevision
	// compacted is the highest revision whose compaction was requested.
	compacted int64
}

type seenRevision struct {
	revision int64
	at       time.Time
}

type etcdResponse interface {
	proto.Message
	GetHeader() *etcdpb.ResponseHeader
}

// crowdLease is a lease that is never revoked.
type crowdLease struct {
	id, ttl int64
	// renewed is when its last successful grant or renewal was sent, and lost when a response first
	// showed that it had ended.
	renewed, lost time.Time
}

// NewCrowd is not part of a run that begins with a restore, since the model starts empty.
func NewCrowd(r *inprocess.Run) *inprocess.Activity {
	if !r.Variant.Busy || r.BeginsWithRestore() {
		return nil
	}
	r.Cluster.ServeKeyspace(CrowdedKeyspace)
	r.Cluster.Configure = append(r.Cluster.Configure, func(n *inprocess.Node, cfg *server.Config) { cfg.EtcdRequests = etcdLimits(r, n) })
	c := &etcdCrowd{
		run: r, endpoints: r.DialKeyspace(CrowdedKeyspace), recorder: &etcdWatch{req: AllChanges(2)},
		done: make(chan struct{}),
	}
	c.snapshots = snapshotJob{crowd: c, random: r.Stream("etcd crowd/snapshots")}
	c.stopped, c.stop = context.WithCancel(context.Background())
	g := etcdmodel.Generator{Rand: r.Stream("etcd crowd/watches"), Model: etcdmodel.New(0)}
	for range 3 {
		req := g.Watch()
		req.StartRevision = 2
		req.ProgressNotify = true
		c.watches = append(c.watches, &etcdWatch{req: req})
	}
	// As a monitor, the crowd overlaps with the final operations and backups of the other clients.
	return &inprocess.Activity{Monitor: c.work, Finish: c.finish}
}

func (c *etcdCrowd) locked(do func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	do()
}

func (c *etcdCrowd) violate(aspect, format string, args ...any) {
	c.run.Report(verdict.Violationf(Oracle, aspect, format, args...))
}

func (c *etcdCrowd) work(ctx context.Context) {
	defer c.endpoints.Close()
	defer context.AfterFunc(ctx, c.stop)()
	var watching, calling sync.WaitGroup
	for i, watches := range [][]*etcdWatch{{c.recorder}, c.watches} {
		s := c.run.Stream(fmt.Sprint("etcd crowd/stream ", i))
		watching.Go(func() { follow(ctx, c.endpoints, s, s.IntN(3) == 0, watches...) })
	}
	watching.Go(func() { c.addNeighbor(ctx) })
	for i := range crowdClients {
		member := &crowdClient{etcdCrowd: c}
		member.draw = etcdmodel.Generator{Rand: c.run.Stream(fmt.Sprint("etcd crowd/client ", i)), Model: etcdmodel.New(0)}
		calling.Go(func() { member.makeCalls(c.stopped) })
	}
	calling.Go(func() { c.snapshots.work(c.stopped) })
	calling.Wait()
	close(c.done)
	watching.Wait()
}

// addNeighbor writes a keyspace without a port, which precedes the crowd's in its partition. Pages
// of backups then cross from one keyspace to the next.
func (c *etcdCrowd) addNeighbor(ctx context.Context) {
	if !sleep.For(ctx, c.run.Plan.HealAt) {
		return
	}
	own, err := c.run.Operator.DialUnlimited(ctx)
	if err != nil {
		return
	}
	defer own.Close()
	layout, err := own.Layout(ctx)
	if err != nil {
		return
	}
	txn := &etcdpb.TxnRequest{}
	for _, key := range "adlswz" {
		txn.Success = append(txn.Success, &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: []byte{byte(key)}}})
	}
	name := layout.Near([]byte("before"), []byte(CrowdedKeyspace))
	_, _ = etcd.Send(ctx, own, string(name), &etcdpb.Command{Op: &etcdpb.RequestOp{RequestTxn: txn}}) // no check relies on it
}

// SeenBefore returns the highest revision that a client had received before a time, or 0.
func (c *etcdCrowd) seenBefore(t time.Time) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range slices.Backward(c.seen) {
		if s.at.Before(t) {
			return s.revision
		}
	}
	return 0
}

// crowdClient is one client of a crowd.
type crowdClient struct {
	*etcdCrowd
	draw etcdmodel.Generator
	// port is the client of the node that gets the current call.
	port etcdtest.Client
	node int
}

func (c *crowdClient) makeCalls(ctx context.Context) {
	s, healAt := c.draw.Rand, c.run.Plan.HealAt
	calls := []func(context.Context) error{
		c.write, c.write, c.write, c.read, c.read, c.readStream, c.compact, c.compact, c.grant, c.renew, c.watchFromNow,
	}
	var err error
	for left := crowdCalls; left > 0 && ctx.Err() == nil; {
		// After healing, a client stays with a node that serves it.
		healed := c.run.Now() >= healAt
		if !healed || err != nil || c.node == 0 {
			sleep.For(ctx, plan.Between(s, time.Millisecond, time.Millisecond+2*healAt/crowdCalls))
			c.node = 1 + s.IntN(len(c.endpoints))
		}
		c.port = c.endpoints[c.node-1]
		c.port.JSON = s.IntN(4) == 0
		timeout := plan.Pick(s, c.run.Plan.Settings.ElectionTimeout, inprocess.EtcdPatience)
		impatient := s.IntN(8) == 0
		if impatient { // The call ends between any two of its steps.
			timeout = plan.Between(s, inprocess.CalmLink.Delay, 30*inprocess.CalmLink.Delay)
		}
		attempt, cancel := context.WithTimeout(ctx, timeout)
		err = plan.Pick(s, calls...)(attempt)
		cancel()
		if _, answered := etcddialog.FailureOf(err); answered || impatient {
			err = nil
		}
		if healed && err == nil {
			left--
		}
	}
}

// received checks the header of a response to a call that was sent at the given time.
func (c *crowdClient) received(m etcdtest.Method, sent time.Time, h *etcdpb.ResponseHeader) {
	c.run.NoteEtcdCall(m, c.port.JSON, true)
	if least := c.seenBefore(sent); h.GetRevision() < least || h.GetMemberId() != uint64(c.node) {
		c.violate("header", "node %d responded to %s with the header {%v}, after a client had seen revision %d", c.node, m.Name, h, least)
	}
	c.locked(func() {
		if len(c.seen) == 0 || c.seen[len(c.seen)-1].revision < h.GetRevision() {
			c.seen = append(c.seen, seenRevision{h.GetRevision(), time.Now()})
		}
	})
}

func (c *crowdClient) call(ctx context.Context, m etcdtest.Method, req proto.Message, resp etcdResponse) error {
	sent := time.Now()
	err := c.port.Call(ctx, m, req, resp)
	if err == nil {
		c.received(m, sent, resp.GetHeader())
	}
	return err
}

func (c *crowdClient) write(ctx context.Context) error {
	return c.put(ctx, fmt.Sprint("written/", c.draw.Rand.IntN(4)), 0, c.draw.Command().Op)
}

// put writes a unique value, in one transaction with another operation unless that is nil.
func (c *crowdClient) put(ctx context.Context, key string, lease int64, other *etcdpb.RequestOp) error {
	s := c.draw.Rand
	// A node counts the memory of a response only from 1 KiB on.
	value := fmt.Sprintf("%*x", plan.Pick(s, 0, 0, 0, 1<<10), s.Uint64())
	op := &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: []byte(key), Value: []byte(value), Lease: lease, PrevKv: s.IntN(2) == 0}}
	if other != nil {
		op = &etcdpb.RequestOp{RequestTxn: &etcdpb.TxnRequest{Success: []*etcdpb.RequestOp{op, other}}}
	}
	var err error
	response := &etcdpb.ResponseOp{}
	if other == nil {
		response.ResponsePut = &etcdpb.PutResponse{}
		err = c.call(ctx, etcdtest.Put, op.RequestPut, response.ResponsePut)
	} else {
		response.ResponseTxn = &etcdpb.TxnResponse{}
		c.enlarge(op.RequestTxn)
		err = c.call(ctx, etcdtest.Txn, op.RequestTxn, response.ResponseTxn)
	}
	outcome := OutcomeOf(err)
	if other != nil && c.checkLimits(op.RequestTxn, err) {
		outcome = history.Failed
	}
	c.locked(func() {
		c.calls = append(c.calls, etcdcheck.Call{Op: op, Outcome: outcome, Response: response})
	})
	return err
}

// read reads a range at the current revision, which no compaction may prevent.
func (c *crowdClient) read(ctx context.Context) error {
	req := cmp.Or(plan.Pick(c.draw.Rand, c.draw.Query().Page, nil), AllKeys())
	req.Revision = 0
	resp := &etcdpb.RangeResponse{}
	err := c.call(ctx, etcdtest.Range, req, resp)
	if status.Code(err) == codes.OutOfRange {
		c.violate("range", "the range {%v} names no revision, but failed with: %v", req, err)
	}
	if err == nil {
		c.noteRange(req, resp)
	}
	return err
}

func (c *crowdClient) noteRange(req *etcdpb.RangeRequest, resp *etcdpb.RangeResponse) {
	page := int64(c.run.Variant.Tuning.Etcd.Page)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls = append(c.calls, etcdcheck.Call{Op: &etcdpb.RequestOp{RequestRange: req}, Outcome: history.OK, Response: &etcdpb.ResponseOp{ResponseRange: resp}})
	if page > 0 && resp.Count > page && c.seen[len(c.seen)-1].revision > resp.Header.GetRevision() {
		c.run.Count("etcd ranges of several pages that a write overtook", 1)
	}
}

// readStream reads a range in parts, which must add up to the response of Range.
func (c *crowdClient) readStream(ctx context.Context) error {
	c.port.JSON = false // The gateway does not have this method.
	req := AllKeys()
	req.Limit = plan.Pick[int64](c.draw.Rand, 0, 0, 2, 5)
	req.KeysOnly = c.draw.Rand.IntN(4) == 0
	req.SortTarget = plan.Pick(c.draw.Rand, etcdpb.RangeRequest_KEY, etcdpb.RangeRequest_KEY, etcdpb.RangeRequest_MOD)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	abandons := c.draw.Rand.IntN(4) == 0
	whole, sent := &etcdpb.RangeResponse{}, time.Now()
	next, err := c.port.Open(ctx, etcdtest.RangeStream, req)
	for err == nil {
		part := &etcdpb.RangeStreamResponse{}
		if err = next(part); err == nil {
			proto.Merge(whole, part.RangeResponse)
		}
		if abandons {
			cancel()
		}
	}
	if err != io.EOF {
		if len(whole.Kvs) > 0 && whole.Header == nil {
			c.run.Count("etcd ranges that failed halfway", 1)
		}
		return err
	}
	c.received(etcdtest.RangeStream, sent, whole.Header)
	c.noteRange(req, whole)
	return nil
}

// compact compacts as much as it can, so that it overtakes ranges and watches.
func (c *crowdClient) compact(ctx context.Context) error {
	if err := c.write(ctx); err != nil {
		return err
	}
	req := &etcdpb.CompactionRequest{Revision: c.recorder.revision()}
	c.locked(func() { c.compacted = max(c.compacted, req.Revision) })
	return c.call(ctx, etcdtest.Compact, req, &etcdpb.HeaderResponse{})
}

// grant takes a lease whose ID the node chooses, and attaches a key.
func (c *crowdClient) grant(ctx context.Context) error {
	l := &crowdLease{ttl: shortTTL, renewed: time.Now()}
	prefix := ShortLivedKeys
	if c.draw.Rand.IntN(3) == 0 {
		l.ttl = LastingTTL + c.draw.Rand.Int64N(1000)
		prefix = "lasting/"
	}
	resp := &etcdpb.LeaseResponse{}
	if err := c.call(ctx, etcdtest.Grant, &etcdpb.LeaseGrantRequest{TTL: l.ttl}, resp); err != nil {
		if _, rejected := etcddialog.FailureOf(err); rejected {
			c.violate("lease", "a grant without an ID failed with: %v", err)
		}
		return err
	}
	l.id = resp.ID
	c.locked(func() { c.leases = append(c.leases, l) })
	return c.put(ctx, fmt.Sprint(prefix, l.id), l.id, nil)
}

// renew sends many renewals on one stream without waiting, some of them for the same lease or for
// none. Each must get its own response, in order.
func (c *crowdClient) renew(ctx context.Context) error {
	const newest = 5
	candidates := []*crowdLease{{id: 1}} // It was never granted.
	c.locked(func() { candidates = append(candidates, c.leases[max(0, len(c.leases)-newest):]...) })
	var leases []*crowdLease
	var requests []proto.Message
	for range 1 + c.draw.Rand.IntN(10) {
		l := plan.Pick(c.draw.Rand, candidates...)
		leases = append(leases, l)
		requests = append(requests, &etcdpb.LeaseRequest{ID: l.id})
	}
	sent := time.Now()
	next, err := c.port.Open(ctx, etcdtest.KeepAlive, requests...)
	if err != nil {
		return err
	}
	for i, l := range leases {
		resp := &etcdpb.LeaseResponse{}
		err := next(resp)
		if err == io.EOF && ctx.Err() == nil {
			c.violate("renewals", "a stream ended without an error after %d responses to %v", i, requests)
		}
		if err != nil {
			return err
		}
		if resp.ID != l.id || resp.TTL != 0 && resp.TTL != l.ttl {
			c.violate("renewals", "response %d to %v is {%v}, and that lease has a TTL of %d", i, requests, resp, l.ttl)
		}
		c.received(etcdtest.KeepAlive, sent, resp.Header)
		c.locked(func() {
			if resp.TTL == 0 {
				l.sawLoss(time.Now())
			} else if sent.After(l.renewed) {
				l.renewed = sent
			}
		})
	}
	c.run.Count("etcd renewals behind another on their stream", int64(len(leases)-1))
	return nil
}

func (l *crowdLease) sawLoss(at time.Time) {
	if l.lost.IsZero() || at.Before(l.lost) {
		l.lost = at
	}
}

// watchFromNow requires that a watch without a start revision begins right after its header.
func (c *crowdClient) watchFromNow(ctx context.Context) error {
	var created, first etcdpb.WatchResponse
	sent := time.Now()
	next, err := c.port.Open(ctx, etcdtest.Watch, &etcdpb.WatchRequest{CreateRequest: AllChanges(0)})
	if err != nil {
		return err
	}
	if err := next(&created); err != nil || created.Canceled {
		return err
	}
	c.received(etcdtest.Watch, sent, created.Header)
	if err := c.write(ctx); err != nil {
		return err
	}
	if err := next(&first); err != nil || first.Canceled {
		return err
	}
	if len(first.Events) == 0 || first.Events[0].Kv.ModRevision != created.Header.GetRevision()+1 {
		c.violate("watch", "a watch of all keys was created with {%v}, and then received {%v}", &created, &first)
	}
	return nil
}
