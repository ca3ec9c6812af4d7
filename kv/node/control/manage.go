package control

import (
	"errors"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
)

var errUnknownAction = errors.Join(placement.ErrRejected, errors.New("unknown action: this node must be upgraded to support it"))

// ManageNode changes the state, weight or zone of a node, and responds once the change is recorded.
// It is idempotent.
func (o *Operator) ManageNode(req *kvpb.ManageNodeRequest, reply func(*kvpb.ManageNodeResponse)) {
	o.changeRecords(func(s *placement.State) (placement.Txn, error) {
		switch req.Action {
		case kvpb.NodeAction_DRAIN:
			return placement.Drain(s, req.Node, req.Force)
		case kvpb.NodeAction_UNDRAIN:
			return placement.Undrain(s, req.Node)
		case kvpb.NodeAction_RETIRE:
			return placement.Remove(s, req.Node, req.Force, o.driver.planner.Evidence(o.host.Now(), s, req.Node))
		case kvpb.NodeAction_SET_WEIGHT:
			return placement.SetWeight(s, req.Node, req.Weight)
		case kvpb.NodeAction_SET_ZONE:
			return placement.SetZone(s, req.Node, req.Zone)
		}
		return placement.Txn{}, errUnknownAction
	}, reply)
}

// SetReplicas changes the number of replicas, and responds once the change is recorded. It is
// idempotent.
func (o *Operator) SetReplicas(req *kvpb.SetReplicasRequest, reply func(*kvpb.ManageNodeResponse)) {
	change := placement.ReplicaChange{Replicas: int(req.Replicas), Force: req.Force, Seen: req.TableVersion}
	o.changeRecords(func(s *placement.State) (placement.Txn, error) { return o.driver.planner.SetReplicas(s, change) }, reply)
}

// changeRecords has the driver write an operator's change, and responds with the outcome.
func (o *Operator) changeRecords(decide decision, reply func(*kvpb.ManageNodeResponse)) {
	resp := &kvpb.ManageNodeResponse{}
	switch {
	case o.run.Stopped():
		resp.Code, resp.Message = kvpb.Code_UNAVAILABLE, o.run.StopMessage()
	case !o.cfg.sharded():
		resp.Code, resp.Message = kvpb.Code_INVALID, "this cluster is not sharded: change its members with `holdfast cluster add` and `remove`"
	case o.driver.records == nil:
		resp.Code, resp.Message = kvpb.Code_NOT_LEADER, errNotDriver.Error()
		resp.LeaderNode, resp.LeaderAddress = o.dir.driverHint(0)
	default:
		// A driver that was replaced must not confirm from old records that nothing needs to change.
		o.driver.stale = true
		o.driver.enqueue(pendingChange{decide: decide, done: func(err error) {
			switch {
			case err == nil:
				resp.Code = kvpb.Code_OK
			case errors.Is(err, placement.ErrRejected):
				resp.Code, resp.Message = kvpb.Code_INVALID, err.Error()
			case errors.Is(err, errNotDriver):
				resp.Code, resp.Message = kvpb.Code_NOT_LEADER, err.Error()
				resp.LeaderNode, resp.LeaderAddress = o.dir.driverHint(0)
			default:
				resp.Code, resp.Message = kvpb.Code_OVERLOADED, err.Error()
			}
			reply(resp)
		}})
		return
	}
	reply(resp)
}
