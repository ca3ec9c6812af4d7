package raftcheck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/interp"
	"github.com/holdfastdb/holdfast/spec/lang"
)

// Rejection is something that a replica has done and the specification forbids.
type Rejection struct {
	Replica raft.ReplicaID
	// Rule is the step and its guard that is false, such as "AdvanceCommitIndex/current-term". If
	// the states differ, it is "State/" and the part that differs.
	Rule string
	// Message has the step with its arguments, and on a second line the state of the replica.
	Message string
}

// Error implements error.
func (r *Rejection) Error() string { return r.Message }

func (r *Replica) rejectStep(s step, guard string, args []interp.Value) {
	g := r.group
	described := make([]string, len(args))
	for i, param := range g.program.source.Steps[s].Params {
		described[i] = param.Name + "=" + g.describe(param.Sort, args[i])
	}
	r.reject(stepNames[s]+"/"+guard, "takes the step %s(%s), which the guard %s in raft.spec forbids\nbefore the step, %s",
		stepNames[s], strings.Join(described, ", "), guard, r.describeState())
}

func (r *Replica) rejectState(part, inCore, inSpecification string) {
	r.reject("State/"+part, "has the %s %s, but its steps in raft.spec lead to %s", part, inCore, inSpecification)
}

func (r *Replica) reject(rule, format string, args ...any) {
	message := fmt.Sprintf("replica %s %s", describeID(r.id), fmt.Sprintf(format, args...))
	r.group.reject(&Rejection{Replica: r.id, Rule: rule, Message: message})
}

func (r *Replica) describeState() string {
	g, term := r.group, r.get(varCurrentTerm)
	return fmt.Sprintf("it is a %s of term %d with the vote %s, %s and the voters %s; its disk has term %d, the vote %s and %s; "+
		"the leader of term %d has %s and has committed %s",
		g.describeRole(r.get(varRole)), term, g.describeReplica(r.get(varVotedFor)), g.describeLog(r.get(varLog)),
		g.describeConfig(g.logs.all[r.get(varLog)].config),
		r.get(varDurableTerm), g.describeReplica(r.get(varDurableVote)), g.describeLog(r.get(varDurableLog)),
		term, g.describeLog(g.get(varLeaderLog, term)), g.describeLog(g.get(varLeaderCommit, term)))
}

func (g *Group) describe(sort lang.Sort, v interp.Value) string {
	switch sort {
	case "Replica":
		return g.describeReplica(v)
	case "Set":
		return g.describeSet(v)
	case "Log":
		return g.describeLog(v)
	default:
		return fmt.Sprint(v)
	}
}

func (g *Group) describeRole(role interp.Value) string {
	switch role {
	case g.program.leader:
		return "leader"
	case g.program.candidate:
		return "candidate"
	default:
		return "follower"
	}
}

// describeID returns the node of a replica, and its generation unless that is 0.
func describeID(id raft.ReplicaID) string {
	switch {
	case id == 0:
		return "none"
	case id.Generation() == 0:
		return fmt.Sprint(id.Node())
	default:
		return fmt.Sprintf("%d.%d", id.Node(), id.Generation())
	}
}

func (g *Group) describeReplica(v replicaValue) string { return describeID(g.ids[v]) }

func (g *Group) describeSet(set setValue) string {
	var members []string
	for _, m := range g.sets.members[set] {
		members = append(members, g.describeReplica(m))
	}
	slices.Sort(members)
	return "{" + strings.Join(members, " ") + "}"
}

func (g *Group) describeConfig(c config) string {
	if c.oldVoters == c.newVoters {
		return g.describeSet(c.newVoters)
	}
	return g.describeSet(c.oldVoters) + "→" + g.describeSet(c.newVoters)
}

func (g *Group) describeLog(log logValue) string {
	switch {
	case log == emptyLog:
		return "[no entries]"
	case g.logs.all[log].last.hash == unknownHash:
		return "[entries that no leader has appended]"
	default:
		return describeEnd(g.logs.length(log), g.logs.lastTerm(log))
	}
}

func describeEnd(index, term uint64) string {
	return fmt.Sprintf("[entries up to %d of term %d]", index, term)
}
