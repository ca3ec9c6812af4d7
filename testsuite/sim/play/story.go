package play

import (
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// narrate adds a sentence about the current event.
func (r *recorder) narrate(kind string, node int, group uint64, format string, args ...any) {
	r.recording.Events = append(r.recording.Events, Event{micros(r.now), fmt.Sprintf(format, args...), kind, node, group})
}

// of is " of partition 2", or nothing if there is only one group.
func (r *recorder) of(group uint64) string {
	if len(r.recording.Groups) == 1 {
		return ""
	}
	return " of " + r.name(group)
}

func (r *recorder) name(group uint64) string {
	for _, g := range r.recording.Groups {
		if g.ID == group && g.Partition {
			return g.Name
		}
	}
	return "the " + metadata + " group"
}

// narrateRole describes how a replica's role has changed.
func (r *recorder) narrateRole(was, is *ReplicaState, core *raft.Raft) {
	if was.Role == is.Role && was.Term == is.Term {
		return
	}
	key := replicaKey{is.Node, raft.GroupID(is.Group)}
	n, of := is.Node, r.of(is.Group)
	why := fmt.Sprintf("Node %d heard no leader%s for %d ms", n, of, (r.now-r.heard[key])/time.Millisecond)
	switch is.Role {
	case raft.PreCandidate.String():
		r.narrate("election", n, is.Group, "%s, and asks the others whether they would vote for it.", why)
	case raft.Candidate.String():
		switch {
		case r.asked[key]:
			why = fmt.Sprintf("Node %d was asked to take over from the leader%s", n, of)
		case was.Role == raft.PreCandidate.String():
			why = fmt.Sprintf("Node %d can win an election%s", n, of)
		}
		r.narrate("election", n, is.Group, "%s, and asks the others for their votes to lead term %d.", why, is.Term)
	case raft.Leader.String():
		r.narrate("leader", n, is.Group, "Node %d leads term %d%s: a majority of the %d members voted for it.", n, is.Term, of, len(core.Voters()))
	}
	delete(r.asked, key)
	if was.Role == raft.Leader.String() {
		r.heard[key] = r.now
		why = "it did not hear from a majority for too long"
		if is.Term > was.Term {
			why = fmt.Sprintf("it heard of the newer term %d", is.Term)
		}
		if of != "" {
			of = " " + r.name(is.Group)
		}
		r.narrate("leader", n, is.Group, "Node %d no longer leads%s: %s.", n, of, why)
	}
}

// narrateCommit describes the client writes that a leader has committed.
func (r *recorder) narrateCommit(was, is *ReplicaState, core *raft.Raft) {
	if is.Role != raft.Leader.String() || was.Role != is.Role {
		return
	}
	for index := was.Commit + 1; index <= is.Commit; index++ {
		term, _ := core.TermAt(index)
		if e := r.entries[entryKey{raft.GroupID(is.Group), index, term}]; e.Client {
			have, all := acknowledged(core, index)
			r.narrate("write", is.Node, is.Group, "The entry %s is on %d of %d disks: it is committed.", e.Text, have, all)
		}
	}
}

// acknowledged counts the members that have an entry on disk, as far as the leader knows.
func acknowledged(leader *raft.Raft, index uint64) (have, all int) {
	voters := leader.Voters()
	for _, id := range voters {
		if id == leader.ID() && leader.Durable() >= index || id != leader.ID() && leader.PeerMatch(id) >= index {
			have++
		}
	}
	return have, len(voters)
}

// placed describes how a new partition table differs from the previous one.
func (r *recorder) placed(t *placement.State) {
	if t == nil || r.table != nil && t.Version <= r.table.Version {
		return
	}
	last := r.table
	r.table = t
	for i := range t.Partitions {
		p := &t.Partitions[i]
		if last == nil || last.Partition(p.Group) == nil {
			r.narrate("placement", 0, p.Group, "The partition table places %s on nodes %s.", r.name(p.Group), list(p.Replicas))
			continue
		}
		was := last.Partition(p.Group).Replicas
		added, removed := without(p.Replicas, was), without(was, p.Replicas)
		switch {
		case len(added) == 1 && len(removed) == 1:
			r.narrate("placement", int(added[0]), p.Group, "The replica of %s on node %d will move to node %d.", r.name(p.Group), removed[0], added[0])
		case len(added)+len(removed) > 0:
			r.narrate("placement", 0, p.Group, "The replicas of %s will move to nodes %s.", r.name(p.Group), list(p.Replicas))
		}
	}
}

func without(list, other []uint64) []uint64 {
	return slices.DeleteFunc(slices.Clone(list), func(n uint64) bool { return slices.Contains(other, n) })
}

// list is "1, 2 and 3".
func list[T any](items []T) string {
	s := ""
	for i, item := range items {
		switch {
		case i > 0 && i == len(items)-1:
			s += " and "
		case i > 0:
			s += ", "
		}
		s += fmt.Sprint(item)
	}
	return s
}
