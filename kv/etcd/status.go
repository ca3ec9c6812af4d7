package etcd

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/service"
)

const (
	// version is the release of etcd whose behavior the server has. Clients choose features by it:
	// Kubernetes stops requesting progress below 3.5.13.
	version = "3.7.0"
	// inspectPatience is how long a call that is also answered in an outage waits for the leader.
	inspectPatience = 2 * time.Second
)

// lastKnown is what the leaders of a keyspace have last told this node.
type lastKnown struct {
	mu            sync.Mutex
	revision      int64
	leader, index uint64
	summaries     []*etcdpb.Summary
	members       []*etcdpb.Member
	// leaderChanges counts the changes of leader.
	leaderChanges atomic.Uint64
}

// note records a reply, whose summaries and members must not be modified afterwards.
func (k *lastKnown) note(r reply) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.revision = max(k.revision, r.Revision)
	if r.node != 0 && r.index > k.index { // Replies overtake each other.
		if r.node != k.leader {
			k.leaderChanges.Add(1)
		}
		k.leader = r.node
		k.index = r.index
	}
	if r.Summaries != nil {
		k.summaries = r.Summaries
	}
	if r.Members != nil {
		k.members = r.Members
	}
}

// recall returns a reply without a leader. It prefers local, which may be nil, unless that is known
// to be behind.
func (k *lastKnown) recall(local *etcdpb.Reply) reply {
	k.mu.Lock()
	defer k.mu.Unlock()
	r := &etcdpb.Reply{Revision: max(k.revision, local.GetRevision()), Summaries: k.summaries, Members: k.members}
	if local.GetSummaries() != nil && (r.Summaries == nil || local.Revision >= r.Summaries[0].Revision) {
		r.Summaries = local.Summaries
	}
	if len(local.GetMembers()) >= len(r.Members) {
		r.Members = local.GetMembers()
	}
	if r.Summaries == nil {
		r.Summaries = []*etcdpb.Summary{{}}
	}
	return reply{Reply: r, index: k.index}
}

// inspect executes a query for the summary or the members. Operators examine an outage with these,
// so without a leader it returns what the node knows, in a reply whose node is 0.
func (c *call) inspect(ctx context.Context, query *etcdpb.Query) (reply, error) {
	if denied := c.from.Caller.Authorize(c.anyKey(auth.Data)); denied != nil {
		return reply{}, statusOf(denied)
	}
	c.from.Returned = nil // The client has chosen this node.
	bounded, cancel := context.WithTimeout(ctx, inspectPatience)
	defer cancel()
	r, err := c.readPart(bounded, query, c.anyKey(auth.Data))
	outage := status.Code(err) == codes.Unavailable || err != nil && c.cfg.Service.CutOff()
	if !outage {
		return r, err
	}
	return c.known.recall(c.readLocal(ctx, query)), nil
}

// readLocal returns the reply of the node's own replica, or nil.
func (c *call) readLocal(ctx context.Context, query *etcdpb.Query) (local *etcdpb.Reply) {
	if c.cfg.ReadLocal == nil {
		return nil
	}
	stale := readCall(c.anyKey(auth.Data))
	stale.Stale = true
	// The node keeps its engine open while the service executes a call. An error leaves local nil.
	_ = c.cfg.Service.Execute(ctx, c.from, stale, func(ctx context.Context, _ *service.Execution) (err error) {
		local, err = c.cfg.ReadLocal(ctx, c.name, query)
		return err
	})
	return local
}

func (c *call) status(ctx context.Context, _ *etcdpb.Empty) (*etcdpb.StatusResponse, error) {
	r, err := c.inspect(ctx, &etcdpb.Query{Summary: true})
	if err != nil {
		return nil, err
	}
	// etcdctl divides by the size, which in etcd is never below a few pages.
	const page = 4096
	summary := r.Summaries[0]
	size := summary.Bytes + summary.HistoryBytes + page
	resp := &etcdpb.StatusResponse{
		Header: c.header(r.Revision), Version: version, StorageVersion: version, DbSize: size, DbSizeInUse: size, DbSizeQuota: summary.Quota,
		Leader: r.node, RaftTerm: term, RaftIndex: r.index, RaftAppliedIndex: r.index, DowngradeInfo: &etcdpb.Empty{},
	}
	if r.node == 0 {
		resp.Errors = append(resp.Errors, status.Convert(errNoLeader).Message())
	} else if c.cfg.IsMember == nil {
		resp.Leader = c.cfg.Node
	}
	if r.Stuck {
		resp.Errors = append(resp.Errors, stuckMessage)
	}
	for _, a := range c.alarms(ctx, summary) {
		resp.Errors = append(resp.Errors, fmt.Sprintf("memberID:%d alarm:%s", a.MemberID, a.Alarm))
	}
	return resp, nil
}

// acknowledge responds to a request that has nothing to do here.
func (c *call) acknowledge(ctx context.Context, _ *etcdpb.Empty) (*etcdpb.HeaderResponse, error) {
	r, err := c.read(ctx, &etcdpb.Query{}, c.anyKey(auth.Data))
	return &etcdpb.HeaderResponse{Header: c.header(r.GetRevision())}, err
}

// alarms returns NOSPACE while the keyspace cannot grow.
func (sp *space) alarms(ctx context.Context, summary *etcdpb.Summary) []*etcdpb.AlarmMember {
	disksFull := sp.cfg.NoSpace != nil && sp.cfg.NoSpace(ctx, sp.name, summary.Bytes)
	if !summary.Full && !disksFull {
		return nil
	}
	return []*etcdpb.AlarmMember{{MemberID: sp.cfg.Node, Alarm: etcdpb.AlarmMember_NOSPACE}}
}

// alarm lists the alarms. They end by themselves, so a request to disarm one changes nothing.
func (c *call) alarm(ctx context.Context, req *etcdpb.AlarmRequest) (*etcdpb.AlarmResponse, error) {
	if req.Action == etcdpb.AlarmRequest_ACTIVATE {
		return nil, etcdError(codes.Unimplemented, "Holdfast raises and clears its alarms by itself")
	}
	r, err := c.read(ctx, &etcdpb.Query{Summary: true}, c.anyKey(auth.Data))
	if err != nil {
		return nil, err
	}
	resp := &etcdpb.AlarmResponse{Header: c.header(r.Revision)}
	if req.Action == etcdpb.AlarmRequest_GET {
		resp.Alarms = c.alarms(ctx, r.Summaries[0])
	}
	return resp, nil
}
