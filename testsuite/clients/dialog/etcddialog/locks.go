package etcddialog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/etcdmodel"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// This file has the services Lock and Election. Each contender writes NAME/LEASE, and the oldest
// key wins, so the model of the keys predicts them too.

var (
	errSessionExpired = status.Error(codes.Unknown, "mutex: session is expired")
	errNotLeader      = status.Error(codes.Unknown, "election: not leader")
	errNoLeader       = status.Error(codes.Unknown, "election: no leader")
)

// lockName returns a name whose keys no put of the generator writes. Its deletions do reach them.
func (d *Dialog) lockName() []byte {
	if d.focus.lockName != nil {
		return d.focus.lockName
	}
	return []byte(dialog.Pick(d.Session, "b", "b", "c"))
}

// oldestContender reads the key that holds a lock.
func oldestContender(name []byte) Request {
	return Request{Query: &etcdpb.Query{Page: &etcdpb.RangeRequest{
		Key: fmt.Appendf(nil, "%s/", name), RangeEnd: fmt.Appendf(nil, "%s0", name),
		SortTarget: etcdpb.RangeRequest_CREATE, SortOrder: etcdpb.RangeRequest_ASCEND, Limit: 1,
	}}}
}

// holder returns the key that holds a lock, or nil.
func holder(m *etcdmodel.Model, name []byte) *etcdpb.KeyValue {
	for _, kv := range oldestContender(name).Execute(m).Op.ResponseRange.Kvs {
		return kv
	}
	return nil
}

// ifCreatedAt returns a transaction that executes op if a key was created at a revision.
func ifCreatedAt(key []byte, revision int64, op *etcdpb.RequestOp) *etcdpb.RequestOp {
	return &etcdpb.RequestOp{RequestTxn: &etcdpb.TxnRequest{
		Compare: []*etcdpb.Compare{{Key: key, Target: etcdpb.Compare_CREATE, CreateRevision: revision}},
		Success: []*etcdpb.RequestOp{op},
	}}
}

// lockCall returns a call that executes an operation, and returns only a header. unmet is its error
// if the operation is a transaction that does not succeed.
func lockCall(method etcdtest.Method, request proto.Message, op *etcdpb.RequestOp, unmet error) *call {
	r := Request{Command: &etcdpb.Command{Op: op}}
	predict := func(m *etcdmodel.Model) (proto.Message, error) {
		reply := r.Execute(m)
		if err := failures[reply.Failure]; err != nil { // These services drop the code.
			return nil, status.Error(codes.Unknown, textOf(err))
		}
		if !reply.Op.GetResponseTxn().GetSucceeded() && unmet != nil {
			return nil, unmet
		}
		return &etcdpb.HeaderResponse{Header: headerOf(m)}, nil
	}
	return &call{method: method, request: request, response: &etcdpb.HeaderResponse{}, demand: r.demand, predict: predict}
}

// leaderKey names the holder of a lock, sometimes with a wrong revision.
func (d *Dialog) leaderKey() *etcdpb.LeaderKey {
	name := d.lockName()
	kv := holder(d.Model, name)
	if kv == nil || d.OneIn(6) {
		return &etcdpb.LeaderKey{Name: name, Key: fmt.Appendf(nil, "%s/1", name), Rev: 1, Lease: 1}
	}
	return &etcdpb.LeaderKey{Name: name, Key: kv.Key, Rev: kv.CreateRevision, Lease: kv.Lease}
}

func deletion(key []byte) *etcdpb.RequestOp {
	return &etcdpb.RequestOp{RequestDeleteRange: &etcdpb.DeleteRangeRequest{Key: key}}
}

func (d *Dialog) unlock() *call { return unlockOf(d.leaderKey().Key) }

func unlockOf(key []byte) *call {
	return lockCall(etcdtest.Unlock, &etcdpb.UnlockRequest{Key: key}, deletion(key), nil)
}

func (d *Dialog) resign() *call {
	l := d.leaderKey()
	return lockCall(etcdtest.Resign, &etcdpb.ResignRequest{Leader: l}, ifCreatedAt(l.Key, l.Rev, deletion(l.Key)), nil)
}

// proclaim spares the key of a call that has not returned, which would write it once more.
func (d *Dialog) proclaim() *call {
	req := &etcdpb.ProclaimRequest{Leader: d.leaderKey(), Value: fmt.Append(nil, d.Rand.Uint32())}
	if d.waitsWith(req.Leader.Key) {
		req.Leader.Rev = 1
	}
	put := &etcdpb.RequestOp{RequestPut: &etcdpb.PutRequest{Key: req.Leader.Key, Value: req.Value, Lease: req.Leader.Lease}}
	return lockCall(etcdtest.Proclaim, req, ifCreatedAt(req.Leader.Key, req.Leader.Rev, put), errNotLeader)
}

func (d *Dialog) leader() *call {
	req := &etcdpb.LeaderRequest{Name: d.lockName()}
	predict := func(m *etcdmodel.Model) (proto.Message, error) {
		if kv := holder(m, req.Name); kv != nil {
			return &etcdpb.LeaderResponse{Header: headerOf(m), Kv: kv}, nil
		}
		return nil, errNoLeader
	}
	return &call{method: etcdtest.Leader, request: req, response: &etcdpb.LeaderResponse{}, demand: oldestContender(req.Name).demand, predict: predict}
}

// waiter is a call of Lock or Campaign that has written its key.
type waiter struct {
	*Dialog
	condition *dialog.Condition
	at        int
	method    etcdtest.Method
	name      []byte
	own       *etcdpb.KeyValue
	inbox     *dialog.Inbox[etcdpb.LeaderKey]
	// errGone is the error of the call if its key is deleted first.
	errGone error
	// won is set once the key has been the oldest, and gone once it has been deleted.
	won, gone bool
}

func (d *Dialog) waitsWith(key []byte) bool {
	return slices.ContainsFunc(d.followers, func(f follower) bool {
		w, waits := f.(*waiter)
		return waits && string(w.own.Key) == string(key)
	})
}

func (d *Dialog) lock(ctx context.Context) {
	req := &etcdpb.LockRequest{Name: d.lockName(), Lease: d.contenderLease()}
	w := &waiter{Dialog: d, method: etcdtest.Lock, name: req.Name, errGone: errSessionExpired}
	w.contend(ctx, req, &etcdpb.PutRequest{Lease: req.Lease}, func(ctx context.Context, port etcdtest.Client) (*etcdpb.LeaderKey, error) {
		resp := &etcdpb.LockResponse{}
		err := port.Call(ctx, w.method, req, resp)
		return &etcdpb.LeaderKey{Key: resp.Key}, err
	})
}

func (d *Dialog) campaign(ctx context.Context) {
	req := &etcdpb.CampaignRequest{Name: d.lockName(), Lease: d.contenderLease(), Value: fmt.Append(nil, d.Rand.Uint32())}
	w := &waiter{Dialog: d, method: etcdtest.Campaign, name: req.Name, errGone: errNotLeader}
	w.contend(ctx, req, &etcdpb.PutRequest{Lease: req.Lease, Value: req.Value}, func(ctx context.Context, port etcdtest.Client) (*etcdpb.LeaderKey, error) {
		resp := &etcdpb.CampaignResponse{}
		err := port.Call(ctx, w.method, req, resp)
		return resp.Leader, err
	})
}

// contenderLease returns a lease that usually exists. With 0 the server would grant one that
// expires.
func (d *Dialog) contenderLease() int64 {
	return dialog.Pick(d.Session, append(d.Model.Leases(), 7)...)
}

// contend begins the call, and waits until it has written its key or has failed.
func (w *waiter) contend(ctx context.Context, req proto.Message, put *etcdpb.PutRequest, send func(context.Context, etcdtest.Client) (*etcdpb.LeaderKey, error)) {
	put.Key = fmt.Appendf(nil, "%s/%x", w.name, put.Lease)
	if w.Ended() || w.waitsWith(put.Key) {
		return
	}
	if old := w.Model.Key(put.Key); old != nil && old != holder(w.Model, w.name) {
		return // Whether the cancellation of a repeated call deletes the key is a matter of timing.
	} else if old != nil && w.method == etcdtest.Lock {
		put = &etcdpb.PutRequest{Key: put.Key, IgnoreValue: true, IgnoreLease: true}
	}
	c := lockCall(w.method, req, &etcdpb.RequestOp{RequestPut: put}, nil)
	c.demand = func(m *etcdmodel.Model) dialog.Demand {
		d := demand{model: m}
		d.Need(dialog.Prefix(dialog.ReadWrite, string(w.name)+"/"))
		d.lease(dialog.Write, req.(interface{ GetLease() int64 }).GetLease())
		d.MayGrow = dialog.SmallGrowth
		return d.Demand
	}
	after := w.Model.Clone()
	demand := w.demandOf(c, w.Model)
	if _, err := c.predict(after); err != nil || !w.Condition.Allows(&demand) {
		w.exchange(ctx, c)
		return
	}
	var port etcdtest.Client
	w.at, port = w.anyPort(w.method)
	w.condition = w.Condition
	waiting, cancel := context.WithCancel(ctx)
	w.inbox = dialog.ReceiveOne(cancel, func() (*etcdpb.LeaderKey, error) { return send(waiting, port) })
	w.Logf("%s {%v} begins at server %d", w.method.Name, req, w.at+1)
	w.Checked(name(w.method), req)
	w.own = after.Key(put.Key)
	w.followers = append(w.followers, w)
	w.awaitState(ctx, after)
}

// awaitState waits until the server has made a change by itself, which leads to the given state.
func (w *waiter) awaitState(ctx context.Context, after *etcdmodel.Model) {
	w.Await(ctx, func() error {
		got := &etcdpb.StatusResponse{}
		err := w.Ports[w.at].Call(ctx, etcdtest.Status, &etcdpb.Empty{}, got)
		if got.GetHeader().GetRevision() < after.Revision() {
			return errors.Join(err, fmt.Errorf("a call of %s has not written or deleted its key %q", w.method.Name, w.own.Key))
		}
		return nil
	})
	w.advance(after)
}

func (w *waiter) port() int { return w.at }

func (w *waiter) isWithdrawn() bool {
	return !w.condition.Permits(dialog.Prefix(dialog.ReadWrite, string(w.name)+"/"))
}

func (w *waiter) follow(m *etcdmodel.Model) {
	w.gone = w.gone || m.Key(w.own.Key).GetCreateRevision() != w.own.CreateRevision
	w.won = w.won || !w.gone && holder(m, w.name).CreateRevision == w.own.CreateRevision
}

func (w *waiter) ended() error {
	_, err := w.inbox.Take()
	return err
}

func (w *waiter) check() (ended bool, missing error) {
	results, err := w.inbox.Take()
	want := &etcdpb.LeaderKey{Key: w.own.Key}
	if w.method == etcdtest.Campaign {
		want = &etcdpb.LeaderKey{Name: w.name, Key: w.own.Key, Rev: w.own.CreateRevision, Lease: w.own.Lease}
	}
	switch {
	case len(results) == 0 && err == nil && (w.won || w.gone):
		return false, fmt.Errorf("%s still waits, although its key {%v} has won (%t) or is gone (%t)", w.method.Name, w.own, w.won, w.gone)
	case len(results) == 0 && err == nil:
		return false, nil
	case len(results) > 0 && w.won && proto.Equal(results[0], want):
	case len(results) == 0 && w.gone && errors.Is(err, w.errGone):
	default:
		w.Violate("etcd/lock", "%s with the key {%v} returned %v (%v), and the key has won (%t) or is gone (%t)", w.method.Name, w.own, results, err, w.won, w.gone)
	}
	w.Count("waiting calls predicted in dialogs", 1)
	w.inbox.Close()
	return true, nil
}

// abandon cancels the call, and requires that the server deletes its key.
func (w *waiter) abandon(ctx context.Context) {
	w.Logf("the call of %s with the key %q is canceled", w.method.Name, w.own.Key)
	w.inbox.Close()
	after := w.Model.Clone()
	after.Apply(&etcdpb.Command{Op: deletion(w.own.Key)})
	w.awaitState(ctx, after)
}

// observer is a call of Observe.
type observer struct {
	*Dialog
	condition *dialog.Condition
	at        int
	name      []byte
	inbox     *dialog.Inbox[etcdpb.LeaderResponse]
	// leaders has the states of the winning key, from the last one that was received. A nil stands
	// for a time without a leader. The stream may skip any state but the last.
	leaders  []*etcdpb.KeyValue
	received *etcdpb.KeyValue
}

func (d *Dialog) observe(ctx context.Context) {
	req := &etcdpb.LeaderRequest{Name: d.lockName()}
	if demand := oldestContender(req.Name).demand; !d.Condition.Permits(demand(d.Model).Needs...) {
		c := headerOnly(etcdtest.Observe, req, &etcdpb.LeaderResponse{})
		c.demand = demand
		d.exchange(ctx, c)
		return
	}
	at, port := d.anyPort(etcdtest.Observe)
	port.RequireLeader = false
	ctx, cancel := context.WithCancel(ctx)
	// The gateway sends no header before the first leader.
	var next func(proto.Message) error
	inbox := dialog.Receive(cancel, func(resp *etcdpb.LeaderResponse) (err error) {
		if next == nil {
			if next, err = port.Open(ctx, etcdtest.Observe, req); err != nil {
				return err
			}
		}
		return next(resp)
	})
	d.Checked(name(etcdtest.Observe), req)
	d.followers = append(d.followers, &observer{Dialog: d, condition: d.Condition, at: at, name: req.Name, inbox: inbox, leaders: []*etcdpb.KeyValue{holder(d.Model, req.Name)}})
}

func (o *observer) port() int                 { return o.at }
func (o *observer) abandon(_ context.Context) { o.inbox.Close() }

func (o *observer) isWithdrawn() bool {
	return !o.condition.Permits(dialog.Prefix(dialog.Read, string(o.name)+"/"))
}

func (o *observer) follow(m *etcdmodel.Model) {
	if kv := holder(m, o.name); kv != o.leaders[len(o.leaders)-1] {
		o.leaders = append(o.leaders, kv)
	}
}

func (o *observer) ended() error {
	_, err := o.inbox.Take()
	return err
}

func (o *observer) check() (ended bool, missing error) {
	responses, err := o.inbox.Take()
	for _, resp := range responses {
		at := slices.IndexFunc(o.leaders, func(kv *etcdpb.KeyValue) bool { return kv != nil && proto.Equal(kv, resp.Kv) })
		if revision := resp.GetHeader().GetRevision(); at < 0 || revision < resp.Kv.ModRevision || revision > o.Model.Revision() || o.isWithdrawn() {
			o.Violate("etcd/observe", "an observer of %q received {%v}, but the leaders since its last response are %v, or it has lost its permission", o.name, resp, o.leaders)
			break
		}
		o.received = o.leaders[at]
		o.leaders = o.leaders[at:]
		o.Checked(name(etcdtest.Observe), resp)
	}
	if textOf(err) == denied && o.isWithdrawn() {
		o.inbox.Close()
		return true, nil
	}
	if err != nil {
		o.Violate("etcd/observe", "an observer of %q has ended: %v", o.name, err)
	}
	if current := o.leaders[len(o.leaders)-1]; current != nil && current != o.received {
		return false, fmt.Errorf("an observer of %q has received {%v}, but the leader is {%v}", o.name, o.received, current)
	}
	return false, nil
}
