package nodestatus

import (
	"fmt"

	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Problem is a reason why a running node serves slowly or not at all (see kvpb.NodeProblem).
type Problem struct {
	Node    uint64 `json:"-"`
	State   string `json:"state"`
	Cause   string `json:"cause"`
	Message string `json:"message"`
}

// Problems returns the problems that a node reports, the most severe first. s may be nil.
func Problems(s *kvpb.NodeStatus) (out []Problem) {
	for _, p := range s.GetProblems() {
		out = append(out, Problem{Node: s.Node, State: p.State, Cause: p.Cause, Message: p.Message})
	}
	return out
}

// String describes the problem in one line.
func (p Problem) String() string { return fmt.Sprintf("node %d is %s: %s", p.Node, p.State, p.Message) }

// IsWarning reports whether the cluster counts as healthy despite the problem. Slow machines may be
// all that there is, and must not hold up a script that waits for a healthy cluster.
func (p Problem) IsWarning() bool { return p.State == health.Slow }

// Fix says what to do about a problem that is not a warning.
func (p Problem) Fix(sharded bool) string {
	if p.State == health.Overloaded {
		return "send fewer requests, or add a node with `holdfast server --join`"
	}
	if p.State == health.Damaged {
		return "take a backup, and check its disk; once the other nodes are sound it stops, and its next start replaces its data"
	}
	if p.State == health.Misconfigured {
		return "correct or renew the files, which the node reads without a restart; `holdfast certs show DIR` examines those in --tls-dir"
	}
	if p.State == health.Stalled && p.Cause == health.NetworkStalled.Cause {
		return "give it the same MTU as the path to the other nodes, or let ICMP pass; `ping -M do -s SIZE` finds the largest packet"
	}
	if p.State == health.Full {
		return "enlarge its disk or quota, remove other files from it (`df -i` shows whether it lacks inodes), or add a node with " +
			"`holdfast server --join`; it catches up by itself"
	}
	if !sharded {
		return "check its disk; if that does not recover, replace the node with `holdfast cluster add` and `holdfast cluster remove`"
	}
	return fmt.Sprintf("check its disk; if that does not recover, move its replicas with `holdfast cluster drain %d`", p.Node)
}
