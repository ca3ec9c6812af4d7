package inprocess

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// changes are the operator's requests. Each is repeated until it is done, or until healing.
var changes = map[plan.FaultKind]func(*fault){
	plan.AddNode: changeMembers, plan.RemoveNode: changeMembers, plan.Promote: changeMembers, plan.Demote: changeMembers,
	plan.Replace: changeMembers, plan.TransferLeader: changeMembers,
	plan.Join: join, plan.SetReplicas: setReplicas,
	plan.Drain: func(f *fault) {
		f.manage(&kvpb.ManageNodeRequest{Action: kvpb.NodeAction_DRAIN})
		if f.Param == 1 {
			f.Wait()
			f.manage(&kvpb.ManageNodeRequest{Action: kvpb.NodeAction_UNDRAIN})
		}
	},
	plan.Retire: func(f *fault) {
		f.manage(&kvpb.ManageNodeRequest{Action: kvpb.NodeAction_DRAIN, Force: f.Param != 0})
		f.manage(&kvpb.ManageNodeRequest{Action: kvpb.NodeAction_RETIRE})
	},
	plan.Reweight: func(f *fault) {
		f.manage(&kvpb.ManageNodeRequest{Action: kvpb.NodeAction_SET_WEIGHT, Weight: uint32(f.Param)})
	},
	plan.Rezone: func(f *fault) {
		f.manage(&kvpb.ManageNodeRequest{Action: kvpb.NodeAction_SET_ZONE, Zone: fmt.Sprintf("z%d", f.Param)})
	},
}

// Operator calls the Cluster service from the run's operator machine.
type Operator struct {
	run *Run

	mu    sync.Mutex
	conns map[*Node]*grpc.ClientConn
}

// NewOperator returns an operator, which the caller must close.
func NewOperator(r *Run) *Operator {
	return &Operator{run: r, conns: map[*Node]*grpc.ClientConn{}}
}

// Insist calls try for the current leader until it returns true or ctx ends, and reports which
// happened.
func (o *Operator) Insist(ctx context.Context, try func(ctx context.Context, leader *Node, c kvpb.ClusterClient) bool) bool {
	c, timeout := o.run.Cluster, o.run.Plan.Settings.ElectionTimeout
	for ok := ctx.Err() == nil; ok; ok = sleep.For(ctx, timeout/4) {
		leader := c.FirstLeader()
		if leader == nil {
			continue
		}
		conn, err := o.Connect(leader)
		if err != nil {
			o.run.Undecided("the operator cannot connect to %v: %v", leader, err)
			return false
		}
		attempt, cancel := context.WithTimeout(ctx, 200*time.Millisecond+2*timeout)
		done := try(attempt, leader, kvpb.NewClusterClient(conn))
		cancel()
		if done {
			return true
		}
	}
	return false
}

// Connect returns the operator's connection to a node.
func (o *Operator) Connect(n *Node) (conn *grpc.ClientConn, err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	conn = o.conns[n]
	if conn == nil {
		if conn, err = o.run.Operator.DialGRPC(n); err == nil {
			o.conns[n] = conn
		}
	}
	return conn, err
}

// Close must not be called while a request is in progress.
func (o *Operator) Close() {
	for _, conn := range o.conns {
		_ = conn.Close() // it fails only if it is closed already
	}
}

// changeMembers executes the steps of a change of an unsharded cluster.
func changeMembers(f *fault) {
	for _, step := range f.Kind.Steps(f.Members(), f.Fault.Fault, f.Target) {
		if !sleep.For(f.Attack, step.After) || !f.step(step) {
			return
		}
		f.Hit(true)
	}
}

func (f *fault) step(s plan.Step) bool {
	if s.Do == plan.Transfer {
		return f.transfer(s.Node)
	}
	begun := false
	done := f.operator.Insist(f.Attack, func(ctx context.Context, _ *Node, c kvpb.ClusterClient) bool {
		req := f.request(s)
		begun = begun || req != nil && f.BeginStep(s)
		if !begun || req == nil {
			return false
		}
		resp, err := c.ChangeMembers(ctx, req)
		return err == nil && resp.Code == kvpb.Code_OK && resp.Done
	})
	if done {
		f.FinishStep(s)
	}
	return done
}

// request returns the request for a step, or nil while the node to add is down.
func (f *fault) request(s plan.Step) *kvpb.ChangeMembersRequest {
	if s.Do != plan.Add {
		return s.Request("", 0)
	}
	n := f.Cluster.Node(s.Node)
	st := n.Status()
	if st == nil {
		return nil
	}
	return s.Request(n.Address(), st.Store)
}

func (f *fault) transfer(to int) bool {
	return f.operator.Insist(f.Attack, func(ctx context.Context, leader *Node, c kvpb.ClusterClient) bool {
		req := new(kvpb.TransferLeaderRequest)
		if to != leader.Number && f.Members().Voter[to] {
			req.ToNode = uint64(to)
		}
		resp, err := c.TransferLeader(ctx, req)
		return err == nil && resp.Code == kvpb.Code_OK && resp.LeaderNode != uint64(leader.Number)
	})
}

// manage requests a change of the target in a sharded cluster.
func (f *fault) manage(req *kvpb.ManageNodeRequest) {
	req.Node = uint64(f.Target)
	f.Hit(f.operator.Insist(f.Attack, func(ctx context.Context, _ *Node, c kvpb.ClusterClient) bool {
		resp, err := c.ManageNode(ctx, req)
		return err == nil && resp.Code == kvpb.Code_OK
	}))
}

// setReplicas requests a number of replicas, based on the driver's current table.
func setReplicas(f *fault) {
	f.Hit(f.operator.Insist(f.Attack, func(ctx context.Context, _ *Node, c kvpb.ClusterClient) bool {
		table, err := c.Placement(ctx, &kvpb.PlacementRequest{})
		if err != nil {
			return false
		}
		resp, err := c.SetReplicas(ctx, &kvpb.SetReplicasRequest{Replicas: uint32(f.Param), Force: true, TableVersion: table.TableVersion})
		return err == nil && resp.Code == kvpb.Code_OK
	}))
}

// join starts a spare node, and waits until it is in the table.
func join(f *fault) {
	f.joined.Store(f.node, true)
	f.revive(f.node)
	f.Hit(f.operator.Insist(f.Attack, func(ctx context.Context, _ *Node, c kvpb.ClusterClient) bool {
		resp, err := c.Placement(ctx, &kvpb.PlacementRequest{})
		return err == nil && slices.ContainsFunc(resp.Nodes, func(n *kvpb.PlacedNode) bool { return n.Node == uint64(f.Target) })
	}))
}
