package etcd

import (
	"context"
	"errors"
	"io"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// This file has the handlers of the services Lock and Election. Both use the keys of
// clientv3/concurrency: each contender writes NAME/LEASE, and the oldest key below NAME/ wins.

// sessionTTL is the TTL, in seconds, of the lease that etcd grants for a request without one.
const sessionTTL = 60

// The texts and the codes of these errors are etcd's.
var (
	errSessionExpired = status.Error(codes.Unknown, "mutex: session is expired")
	errNotElected     = status.Error(codes.Unknown, "election: not leader")
	errNobodyElected  = status.Error(codes.Unknown, "election: no leader")
	errNoLeaderKey    = status.Error(codes.Unknown, `"leader" field must be provided`)
)

// lockError returns an error as these services report it. etcd implements them with its own client,
// which drops the gRPC code. The errors after which clients retry or log in keep theirs here.
func lockError(err error) error {
	if errors.Is(err, failures[etcdpb.Failure_LEASE_NOT_FOUND]) || errors.Is(err, failures[etcdpb.Failure_EMPTY_KEY]) {
		return status.Error(codes.Unknown, status.Convert(err).Message())
	}
	return err
}

// oldestContender returns the range that reads the winning key of a lock or an election.
func oldestContender(name []byte) *etcdpb.RangeRequest {
	return &etcdpb.RangeRequest{
		Key: slices.Concat(name, []byte{'/'}), RangeEnd: slices.Concat(name, []byte{'/' + 1}),
		SortTarget: etcdpb.RangeRequest_CREATE, SortOrder: etcdpb.RangeRequest_ASCEND, Limit: 1,
	}
}

// allContenders requires permissions for all keys of a lock or an election.
func (c *call) allContenders(name []byte, required auth.Permissions) permissions {
	keys := oldestContender(name)
	return func(p *auth.Permit) error { return c.checkKeys(p, keys.Key, keys.RangeEnd, required) }
}

// ifCreatedAt returns a transaction that executes op if a key was created at a revision.
func ifCreatedAt(key []byte, revision int64, op *etcdpb.RequestOp) *etcdpb.TxnRequest {
	return &etcdpb.TxnRequest{
		Compare: []*etcdpb.Compare{{Key: key, Target: etcdpb.Compare_CREATE, CreateRevision: revision}},
		Success: []*etcdpb.RequestOp{op},
	}
}

// sessionLease returns the lease of a request, or a new one, which nobody renews, if that is 0.
func (c *call) sessionLease(ctx context.Context, id int64) (int64, error) {
	if id != 0 {
		return id, nil
	}
	granted, err := c.grant(ctx, &etcdpb.LeaseGrantRequest{TTL: sessionTTL})
	return granted.GetID(), err
}

func (c *call) lock(ctx context.Context, req *etcdpb.LockRequest) (*etcdpb.LockResponse, error) {
	w := &waiter{call: c, lockName: req.Name, lease: req.Lease, keepValue: true, errGone: errSessionExpired}
	revision, err := w.acquire(ctx, proto.Size(req))
	return &etcdpb.LockResponse{Header: c.header(revision), Key: w.key}, lockError(err)
}

func (c *call) unlock(ctx context.Context, req *etcdpb.UnlockRequest) (*etcdpb.HeaderResponse, error) {
	resp, err := c.deleteRange(ctx, &etcdpb.DeleteRangeRequest{Key: req.Key})
	return &etcdpb.HeaderResponse{Header: resp.GetHeader()}, lockError(err)
}

func (c *call) campaign(ctx context.Context, req *etcdpb.CampaignRequest) (*etcdpb.CampaignResponse, error) {
	w := &waiter{call: c, lockName: req.Name, lease: req.Lease, value: req.Value, errGone: errNotElected}
	_, err := w.acquire(ctx, proto.Size(req))
	return &etcdpb.CampaignResponse{
		// etcd reports the revision at which the call has created or found its key.
		Header: c.header(max(w.created, w.written-1)),
		Leader: &etcdpb.LeaderKey{Name: req.Name, Key: w.key, Rev: w.created, Lease: w.lease},
	}, lockError(err)
}

func (c *call) proclaim(ctx context.Context, req *etcdpb.ProclaimRequest) (*etcdpb.HeaderResponse, error) {
	if req.Leader == nil {
		return nil, errNoLeaderKey
	}
	lease, err := c.sessionLease(ctx, req.Leader.Lease)
	if err != nil {
		return nil, err
	}
	put := &etcdpb.PutRequest{Key: req.Leader.Key, Value: req.Value, Lease: lease}
	resp, err := c.txn(ctx, ifCreatedAt(put.Key, req.Leader.Rev, &etcdpb.RequestOp{RequestPut: put}))
	if err == nil && !resp.Succeeded {
		return nil, errNotElected
	}
	return &etcdpb.HeaderResponse{Header: resp.GetHeader()}, lockError(err)
}

func (c *call) resign(ctx context.Context, req *etcdpb.ResignRequest) (*etcdpb.HeaderResponse, error) {
	if req.Leader == nil {
		return nil, errNoLeaderKey
	}
	deletion := &etcdpb.DeleteRangeRequest{Key: req.Leader.Key}
	resp, err := c.txn(ctx, ifCreatedAt(deletion.Key, req.Leader.Rev, &etcdpb.RequestOp{RequestDeleteRange: deletion}))
	return &etcdpb.HeaderResponse{Header: resp.GetHeader()}, lockError(err)
}

func (c *call) leader(ctx context.Context, req *etcdpb.LeaderRequest) (*etcdpb.LeaderResponse, error) {
	resp, err := c.decodedRange(ctx, oldestContender(req.Name))
	if err != nil {
		return nil, err
	}
	if len(resp.Kvs) == 0 {
		return nil, errNobodyElected
	}
	return &etcdpb.LeaderResponse{Header: resp.Header, Kv: resp.Kvs[0]}, nil
}

// observe sends the leader of an election, and each of its proclamations. As in etcd, a client that
// falls behind can miss a leader, but always learns the newest one.
func (c *call) observe(ctx context.Context, s messages) error {
	req := &etcdpb.LeaderRequest{}
	if err := s.RecvMsg(req); err != nil && err != io.EOF {
		return err
	}
	release, err := c.lobby.admit(ctx, proto.Size(req))
	if err != nil {
		return err
	}
	defer release()
	ctx, f := c.openFollower(ctx, c.allContenders(req.Name, auth.Read))
	defer f.close()
	o := &observer{follower: f, client: s, candidates: oldestContender(req.Name)}
	for err == nil {
		err = o.followLeader(ctx)
	}
	return streamError(ctx, err)
}

// observer is a call of Observe.
type observer struct {
	*follower
	client     messages
	candidates *etcdpb.RangeRequest
}

// followLeader reports the current leader, or else the next one, until its key is deleted or the
// history has a gap.
func (o *observer) followLeader(ctx context.Context) error {
	var current *etcdpb.RangeResponse
	_, err := o.patiently(ctx, func() (reply, error) {
		return o.lobby.throttled(ctx, func() (_ reply, err error) {
			current, err = o.decodedRange(ctx, o.candidates)
			return reply{}, err
		})
	})
	if err != nil {
		return err
	}
	o.feed.served.add(o.life, current.Header.Revision)
	var leader []byte
	if len(current.Kvs) == 0 {
		o.watchAfter(current.Header.Revision, &etcdpb.WatchCreateRequest{Key: o.candidates.Key, RangeEnd: o.candidates.RangeEnd})
	} else {
		leader = current.Kvs[0].Key
		o.watchAfter(current.Header.Revision, &etcdpb.WatchCreateRequest{Key: leader})
		if err := o.report(current.Kvs[0], current.Header.Revision); err != nil {
			return err
		}
	}
	for {
		events, err := o.next(ctx, nil)
		if len(events) == 0 {
			return err
		}
		if leader == nil {
			// There was no key, so the first event creates the oldest one.
			events = events[:1]
			leader = events[0].Kv.Key
			o.watchAfter(events[0].Kv.ModRevision, &etcdpb.WatchCreateRequest{Key: leader})
		}
		for _, e := range events {
			if e.Type == etcdpb.Event_DELETE {
				return nil
			}
			if !o.from.Queue(proto.Size(e.Kv), allowance) {
				return errOverloaded
			}
			if err := o.report(e.Kv, e.Kv.ModRevision); err != nil {
				return err
			}
		}
	}
}

func (o *observer) report(kv *etcdpb.KeyValue, revision int64) error {
	return o.client.SendMsg(&etcdpb.LeaderResponse{Header: o.header(revision), Kv: kv})
}
