package connections

import (
	"context"
	"math"
	"math/rand/v2"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// OracleValidation requires that a request which breaks a rule of kvpb.proto or a documented limit
// is rejected in every state of the cluster, and changes nothing.
const OracleValidation = "validation"

// mistakenKey is the only key of the invalid requests, so it must never exist.
const mistakenKey = "mistaken"

// mistakes sends the invalid requests of careless programs and operators.
type mistakes struct {
	run    *inprocess.Run
	random *rand.Rand
}

// NewMistakes sends invalid requests during the faults, none of which may be accepted.
func NewMistakes(r *inprocess.Run) *inprocess.Activity {
	m := &mistakes{r, r.Stream("mistakes")}
	if m.random.IntN(2) == 0 {
		return nil
	}
	return &inprocess.Activity{Attack: m.attack, Finish: m.finish}
}

func (m *mistakes) attack(ctx context.Context) {
	const requests = 60
	r := m.run
	o := inprocess.NewOperator(r)
	defer o.Close()
	for sleep.For(ctx, plan.Between(m.random, 0, 20*r.Plan.HealAt/requests)) {
		n := r.Cluster.FirstLeader()
		if n == nil || m.random.IntN(3) == 0 {
			n = plan.Pick(m.random, r.Cluster.Nodes...)
		}
		conn, err := o.Connect(n)
		if err != nil {
			continue
		}
		attempt, cancel := context.WithTimeout(ctx, r.Plan.Settings.ElectionTimeout)
		for range 7 {
			req := m.request()
			if resp, err := kvpb.NewKVClient(conn).Do(attempt, req); err == nil {
				m.check(n, req, resp)
			}
		}
		for range 3 {
			if req, resp, err := m.operate(attempt, kvpb.NewClusterClient(conn)); err == nil {
				m.check(n, req, resp)
			}
		}
		cancel()
	}
}

// codedResponse is what all responses have.
type codedResponse interface {
	GetCode() kvpb.Code
	GetMessage() string
}

func (m *mistakes) check(n *inprocess.Node, req proto.Message, resp codedResponse) {
	switch code := resp.GetCode(); {
	case code == kvpb.Code_OK || code == kvpb.Code_CONDITION_FAILED || code == kvpb.Code_CODE_UNSPECIFIED:
		n.Violate(OracleValidation, "accepted", "responded to the invalid %T %.300v with %v", req, req, resp)
	case code == kvpb.Code_INVALID && resp.GetMessage() == "":
		n.Violate(OracleValidation, "no-message", "rejected the %T %.300v without naming the rule", req, req)
	case code == kvpb.Code_INVALID:
		m.run.Count("invalid requests rejected", 1)
	}
}

func (m *mistakes) finish(ctx context.Context) error {
	if m.run.Plan.Has(plan.HangDisk) {
		return nil
	}
	pairs, err := m.run.Operator.ScanAll(ctx, mistakenKey)
	if len(pairs) > 0 {
		m.run.Report(verdict.Violationf(OracleValidation, "applied", "only invalid requests had the key %q, but it exists: %v", mistakenKey, pairs))
	}
	return err
}

// oversizedKey exceeds the limit of 4 KiB.
var oversizedKey = []byte(mistakenKey + strings.Repeat("k", 4<<10))

// op returns an invalid operation.
func (m *mistakes) op() *kvpb.Op {
	const lease = kvop.LeaseBit | 1
	op := plan.Pick(m.random, []*kvpb.Op{
		{Kind: kvpb.OpKind_OP_UNSPECIFIED},
		{Kind: 99},
		{Kind: -1},
		{Kind: kvpb.OpKind_PUT, Cond: 99},
		{Kind: kvpb.OpKind_PUT, Cond: kvpb.Condition_VERSION_IS},
		{Kind: kvpb.OpKind_PUT, Key: []byte{}},
		{Kind: kvpb.OpKind_PUT, Key: oversizedKey},
		{Kind: kvpb.OpKind_LEASED_PUT},
		{Kind: kvpb.OpKind_LEASED_PUT, TtlMs: math.MaxUint64},
		{Kind: kvpb.OpKind_LEASED_PUT, TtlMs: 1000, Lease: lease},
		{Kind: kvpb.OpKind_LEASED_PUT, Lease: 1},
		{Kind: kvpb.OpKind_LEASE, Lease: lease},
		{Kind: kvpb.OpKind_LEASE, TtlMs: 1000, Lease: 1},
		{Kind: kvpb.OpKind_KEEP_LEASE},
		{Kind: kvpb.OpKind_END_LEASE, Lease: 1},
		{Kind: kvpb.OpKind_PUT_KEEP_TTL, TtlMs: 1000},
		{Kind: kvpb.OpKind_EXPIRE, Lease: lease},
		{Kind: kvpb.OpKind_EXPIRE, ExpireIf: 16},
	}...)
	if op.Key == nil {
		op.Key = []byte(mistakenKey)
	}
	return op
}

// request returns an invalid request. Most contain a valid write, which must not be applied either.
func (m *mistakes) request() *kvpb.Request {
	s, key := m.random, []byte(mistakenKey)
	put := []*kvpb.Op{{Kind: kvpb.OpKind_PUT, Key: key, Value: key}}
	if s.IntN(5) < 2 {
		return &kvpb.Request{Kind: kvpb.RequestKind_WRITE, Ops: append(put[:s.IntN(2)], m.op())}
	}
	var partition uint64
	if h := m.run.Plan.Sharding; h != nil {
		partition = uint64(1 + s.IntN(h.Partitions))
	}
	many := make([]*kvpb.Op, kvop.MaxWrites+1)
	for i := range many {
		many[i] = put[0]
	}
	return plan.Pick(s, []*kvpb.Request{
		{Kind: kvpb.RequestKind_REQUEST_UNSPECIFIED, Ops: put},
		{Kind: 99, Ops: put},
		{Kind: kvpb.RequestKind_WRITE, Partition: partition},
		{Kind: kvpb.RequestKind_WRITE, Partition: 1 << 20, Ops: put},
		{Kind: kvpb.RequestKind_WRITE, Ops: many},
		{Kind: kvpb.RequestKind_WRITE, Ops: put, Seq: 1},
		{Kind: kvpb.RequestKind_WRITE, Ops: put, Partition: partition, Session: math.MaxUint64},
		{Kind: kvpb.RequestKind_TXN, Ops: put, Partition: partition},
		{Kind: kvpb.RequestKind_READ, Ops: put},
		{Kind: kvpb.RequestKind_READ, Ops: []*kvpb.Op{{Kind: kvpb.OpKind_GET, Key: key, Cond: kvpb.Condition_ABSENT}}},
		{Kind: kvpb.RequestKind_SCAN, Partition: partition, ScanPrefix: oversizedKey},
		{Kind: kvpb.RequestKind_KEEP_ALIVE, Partition: partition},
		{Kind: kvpb.RequestKind_CLOSE_SESSION, Partition: partition},
		{Kind: kvpb.RequestKind_WATCH, Partition: partition, ScanPrefix: oversizedKey},
		{Kind: kvpb.RequestKind_WATCH, Partition: partition, WatchKeys: [][]byte{key, nil}},
		{Kind: kvpb.RequestKind_WATCH, Partition: partition, WatchKeys: make([][]byte, 1025)},
		{Kind: kvpb.RequestKind_SNAPSHOT_TAKE, Partition: partition},
		{Kind: kvpb.RequestKind_SNAPSHOT_SCAN, Partition: partition, Snapshot: s.Uint64()},
		{Kind: kvpb.RequestKind_RESTORE_BEGIN, Partition: partition, RestoreBase: 1},
		{Kind: kvpb.RequestKind_RESTORE_BEGIN, Partition: partition, Restore: 1, RestoreBase: math.MaxUint64},
		{Kind: kvpb.RequestKind_RESTORE_PUT, Restore: 1, Ops: put},
		{Kind: kvpb.RequestKind_RAISE_VERSIONS, Partition: partition, VersionFloor: math.MaxUint64},
	}...)
}

// operate makes an operator's call that the cluster must reject.
func (m *mistakes) operate(ctx context.Context, c kvpb.ClusterClient) (proto.Message, codedResponse, error) {
	const unknownNode = 77 // no plan has a node with this ID
	s := m.random
	switch s.IntN(8) {
	case 0:
		req := &kvpb.UpgradeRequest{Level: 1000}
		resp, err := c.Upgrade(ctx, req)
		return req, resp, err
	case 1:
		req := &kvpb.TransferLeaderRequest{ToNode: unknownNode, Partition: plan.Pick(s, m.run.Cluster.Groups()...)}
		resp, err := c.TransferLeader(ctx, req)
		return req, resp, err
	case 2, 3, 4:
		req := plan.Pick(s, []*kvpb.ChangeMembersRequest{
			{},
			{Change: &kvpb.ChangeMembersRequest_Remove{Remove: &kvpb.RemoveMember{}}},
			{Change: &kvpb.ChangeMembersRequest_Add{Add: &kvpb.AddMember{Node: math.MaxUint64}}},
			{Change: &kvpb.ChangeMembersRequest_Promote{Promote: &kvpb.PromoteMember{Node: unknownNode}}},
			{Change: &kvpb.ChangeMembersRequest_Demote{Demote: &kvpb.DemoteMember{Node: unknownNode}}},
			{Change: &kvpb.ChangeMembersRequest_SetPriority{SetPriority: &kvpb.SetPriority{Node: unknownNode, Priority: 1}}},
		}...)
		resp, err := c.ChangeMembers(ctx, req)
		return req, resp, err
	}
	req := plan.Pick(s, []*kvpb.ManageNodeRequest{
		{Node: 1},
		{Node: 1, Action: 99},
		{Node: unknownNode, Action: kvpb.NodeAction_DRAIN},
		{Node: unknownNode, Action: kvpb.NodeAction_UNDRAIN},
		{Node: unknownNode, Action: kvpb.NodeAction_SET_WEIGHT, Weight: 100},
		{Node: unknownNode, Action: kvpb.NodeAction_SET_ZONE, Zone: "z1"},
	}...)
	resp, err := c.ManageNode(ctx, req)
	return req, resp, err
}
