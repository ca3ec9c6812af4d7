package sim

import (
	"slices"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/plan"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
)

// replicaRequest is an operator's request for a number of replicas.
type replicaRequest struct {
	number int
	// recorded is when the cluster confirmed it, or env.Never.
	began, recorded env.Instant
}

// SetReplicas implements plan.Nemesis.
func (n *nemesis) SetReplicas(a *plan.ActiveFault) {
	r := &replicaRequest{number: int(a.Param), began: n.world.Now(), recorded: env.Never}
	n.replicaRequests = append(n.replicaRequests, r)
	n.askForReplicas(a, r)
}

// mayHaveReplicas reports whether some order of the operator's requests ends with this number.
func (n *nemesis) mayHaveReplicas(number int) bool {
	initial := &replicaRequest{number: n.plan.Sharding.Replicas, recorded: -1}
	return slices.ContainsFunc(append([]*replicaRequest{initial}, n.replicaRequests...), func(r *replicaRequest) bool {
		replaced := slices.ContainsFunc(n.replicaRequests, func(later *replicaRequest) bool {
			return later.began > r.recorded && later.recorded != env.Never
		})
		return r.number == number && !replaced
	})
}

func (n *nemesis) askForReplicas(a *plan.ActiveFault, r *replicaRequest) {
	if a.Over || a.Seen > 0 {
		return
	}
	if driver, table := n.cluster.Leader(), n.table(); driver != 0 && table != nil {
		req := &kvpb.SetReplicasRequest{Replicas: uint32(a.Param), Force: true, TableVersion: table.Version}
		n.cluster.SetReplicas(driver, req, func(resp *kvpb.ManageNodeResponse) {
			if resp.Code == kvpb.Code_OK && !a.Over && a.Seen == 0 {
				a.Seen, r.recorded = 1, n.world.Now()
				n.repeatLate(a, req, n.cluster.Member(driver).Table().Version)
			}
		})
	}
	n.world.After(n.requestTimeout(), func() { n.askForReplicas(a, r) })
}

// repeatLate waits until a later request has replaced a number of replicas, and then delivers the
// first request again, as a network might. It must not undo the later one (PLACE-15). recorded is
// the version of a table that had the number of the first request.
func (n *nemesis) repeatLate(a *plan.ActiveFault, req *kvpb.SetReplicasRequest, recorded uint64) {
	if a.Over {
		return
	}
	driver, table := n.cluster.Leader(), n.table()
	if driver != 0 && table != nil && table.Version > recorded && table.Cluster.Replicas != int(req.Replicas) {
		n.cluster.SetReplicas(driver, req, func(resp *kvpb.ManageNodeResponse) {
			if resp.Code == kvpb.Code_OK && !n.othersAskFor(a) && (n.mute == nil || !n.mute(oracle.Placement)) {
				n.abort(verdict.Violationf(oracle.Placement, "late-request", "a request for %d replicas, based on table %d, "+
					"undid the change to %d replicas in table %d", req.Replicas, req.TableVersion, table.Cluster.Replicas, table.Version))
			}
		})
	}
	n.world.After(a.For, func() { n.repeatLate(a, req, recorded) })
}

// othersAskFor reports whether another fault of the plan asks for the same number of replicas.
func (n *nemesis) othersAskFor(a *plan.ActiveFault) bool {
	for i := range n.plan.Faults {
		if f := &n.plan.Faults[i]; f != a.Fault && f.Kind == a.Kind && f.Param == a.Param {
			return true
		}
	}
	return false
}
