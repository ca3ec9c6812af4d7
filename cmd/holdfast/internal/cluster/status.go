package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Members is the output of `cluster status` for an unsharded cluster.
type Members struct {
	Cluster string `json:"cluster"`
	// Leader is the leading node, 0 if there is none.
	Leader      uint64 `json:"leader"`
	Term        uint64 `json:"term"`
	ConfigIndex uint64 `json:"config_index"`
	// Joint is set while the voters are being changed. Settled is set if the configuration is
	// committed and not joint.
	Joint   bool `json:"joint"`
	Settled bool `json:"settled"`
	// Problems lists what to fix, apart from the states of the members.
	Problems []string `json:"problems,omitempty"`
	// Warnings lists what does not keep the cluster from working, such as slow nodes.
	Warnings []string `json:"warnings,omitempty"`
	// TransferringTo is the node that leadership is being transferred to.
	TransferringTo uint64     `json:"transferring_to,omitempty"`
	Members        []Member   `json:"members"`
	Keyspaces      []Keyspace `json:"keyspaces,omitempty"`

	survey keyspaceSurvey
}

// Member is a node in the leader's configuration, or a node that responded but is not in it.
type Member struct {
	Node       uint64 `json:"node"`
	Address    string `json:"address"`
	Role       string `json:"role"`
	Generation uint32 `json:"generation"`
	// Replica is the id of the node's replica, or 0 if the node is not a member.
	Replica  uint64 `json:"replica"`
	Priority uint32 `json:"priority,omitempty"`
	// State is "leads", "up", "failed" (it stopped serving), "unreachable" (for the leader) or "no
	// answer".
	State string `json:"state"`
	// Behind is the number of log entries that the node lacks; nil if the leader has not heard from
	// the node in its term.
	Behind *uint64 `json:"behind"`
	// Note is the node's progress or problem.
	Note string `json:"note,omitempty"`
}

func (s showCommands) status() *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show cluster health, problems first",
		Long: "Show problems, nodes, partitions, keyspaces and rebalancing. `cluster nodes` and `cluster partitions` have the\n" +
			"details. For an unsharded cluster, show its members. Exits with 4 if there is no leader (of the metadata group, or of\n" +
			"the unsharded cluster)." + nodestatus.WhichCommand,
		Example: "  holdfast cluster status\n  holdfast cluster status -o json",
		Args:    exit.Args(0, 0),
		RunE: func(c *cobra.Command, _ []string) error {
			ctx, cancel := context.WithTimeout(c.Context(), s.Timeout)
			defer cancel()
			reports := nodestatus.QueryAll(ctx, s.Endpoints)
			if slices.ContainsFunc(reports, func(r nodestatus.Report) bool { return r.Status.GetSharded() }) {
				return s.summary(ctx, reports)
			}
			m, err := members(nodestatus.WithKeyspaces(ctx, reports))
			if err != nil {
				return err
			}
			m.Warnings = append(nodestatus.Warnings(reports, time.Now()), m.survey.warnings()...)
			return s.show(m, m.print, !s.exitCode || m.healthy() && len(nodestatus.FindLagging(ctx, reports)) == 0)
		},
	}
}

// healthy reports whether all members are reachable and serving.
func (m *Members) healthy() bool {
	return len(m.Problems) == 0 && !slices.ContainsFunc(m.Members, func(x Member) bool { return x.State != stateLeads && x.State != stateUp })
}

// members returns the membership as the leader with the highest term reports it.
func members(reports []nodestatus.Report) (*Members, error) {
	leader, alive := elect(reports)
	switch {
	case len(alive) == 0:
		return nil, nodestatus.NoResponseError(reports)
	case leader == nil:
		return nil, exit.With(exit.NotApplied, errors.New("the cluster has no leader"),
			"a majority of the voters must be up and connected; `holdfast status` shows each node")
	}
	m := describe(leader, alive)
	if group(leader).GetStuck() {
		m.Problems = append(m.Problems, "no write succeeds: "+stuckReason)
	}
	m.Problems = append(m.Problems, texts(stalledOrOverloaded(reports))...)
	if restoring(reports) {
		m.Problems = append(m.Problems, unfinishedRestore)
	}
	m.survey = surveyKeyspaces(reports, 1)
	m.Keyspaces = m.survey.all
	m.Problems = append(m.Problems, texts(m.survey.problems())...)
	return m, nil
}

func group(s *kvpb.NodeStatus) *kvpb.GroupStatus {
	if len(s.Groups) == 0 {
		return nil
	}
	return s.Groups[0]
}

// elect returns the leader with the highest term, and all nodes that responded.
func elect(reports []nodestatus.Report) (leader *kvpb.NodeStatus, alive map[uint64]*kvpb.NodeStatus) {
	alive = map[uint64]*kvpb.NodeStatus{}
	for _, r := range reports {
		if r.Status == nil {
			continue
		}
		alive[r.Status.Node] = r.Status
		if g := group(r.Status); leading(g) && (leader == nil || g.Term > group(leader).Term) {
			leader = r.Status
		}
	}
	return leader, alive
}

func leading(g *kvpb.GroupStatus) bool { return g.GetRole() == "leader" }

func describe(leader *kvpb.NodeStatus, alive map[uint64]*kvpb.NodeStatus) *Members {
	g := group(leader)
	out := &Members{
		Cluster: leader.ClusterName, Leader: leader.Node, Term: g.Term, ConfigIndex: g.ConfigIndex, Joint: g.Joint,
		Settled: !g.Joint && g.ConfigIndex <= g.Commit, TransferringTo: g.TransferringTo,
	}
	members := map[uint64]bool{}
	byNode := func(a, b *kvpb.GroupMember) int { return cmp.Compare(a.Node, b.Node) }
	for _, m := range slices.SortedStableFunc(slices.Values(g.Configuration), byNode) {
		members[m.Node] = true
		is := Member{
			Node: m.Node, Address: m.Address, Role: role(m), Generation: m.Generation, Replica: m.Replica, Priority: m.Priority,
			State: stateOf(alive[m.Node]),
		}
		for _, p := range g.Peers {
			if p.Replica == m.Replica {
				heard := p.SinceHeardMs < nodestatus.UnreachableAfterMS
				if behind := g.Last - min(g.Last, p.Match); p.Match > 0 || heard {
					is.Behind = &behind
				}
				switch {
				case is.State == stateSilent && heard:
					is.State = stateUp
				case is.State == stateUp && !heard && alive[m.Node].Health == kvpb.Health_SOUND:
					is.State = stateUnreachable
				}
			}
		}
		if m.Node == leader.Node {
			is.State, is.Behind = stateLeads, new(uint64)
		}
		is.Note = note(g, m, alive[m.Node])
		out.Members = append(out.Members, is)
	}
	for _, id := range slices.Sorted(maps.Keys(alive)) {
		if members[id] || alive[id].Cluster != leader.Cluster {
			continue
		}
		is := Member{Node: id, Role: "no member", State: stateOf(alive[id]), Note: "waiting to be added"}
		switch own := group(alive[id]); {
		case alive[id].Health != kvpb.Health_SOUND:
			is.Note = health(alive[id])
		case own.GetRemoved():
			is.Note = "was removed"
		case own.GetReplica() != 0:
			is.Note = "not in the leader's configuration"
		}
		out.Members = append(out.Members, is)
	}
	return out
}

// The states of a member. A member that does not report its own state is up if the leader heard
// from it recently.
const (
	stateLeads  = "leads"
	stateUp     = "up"
	stateFailed = "failed"
	stateSilent = "no answer"
	// stateUnreachable means that the member responds, but the leader does not hear from it.
	stateUnreachable = "unreachable"
)

func stateOf(s *kvpb.NodeStatus) string {
	switch {
	case s == nil:
		return stateSilent
	case s.Failure != "":
		return stateFailed
	}
	return stateUp
}

// note describes the progress or problem of a member. st is the status of its node, or nil if the
// node does not respond.
func note(g *kvpb.GroupStatus, m *kvpb.GroupMember, st *kvpb.NodeStatus) string {
	if st.GetHealth() != kvpb.Health_SOUND {
		return health(st)
	}
	for _, t := range g.Snapshots {
		if t.Sending && t.Peer == m.Node {
			return snapshotNote(t)
		}
	}
	if st.GetFailure() != "" {
		return "stopped serving: " + st.Failure
	}
	for _, p := range g.Peers {
		switch {
		case p.Replica != m.Replica:
		case p.NeedsSnapshot:
			return "needs a snapshot: the log is compacted"
		case p.CaughtUp && m.Promote:
			return "has caught up"
		}
	}
	return ""
}

func snapshotNote(t *kvpb.SnapshotProgress) string {
	text := fmt.Sprintf("receiving the snapshot of entry %d: %s bytes so far", t.Index, style.Count(int64(t.Bytes)))
	if t.Repeated > 0 {
		text += fmt.Sprintf(" (copy %d in a row: the writes may be faster than the copy, or a disk may be full)", t.Repeated+1)
	}
	return text
}

func health(s *kvpb.NodeStatus) string {
	text := "its data is damaged"
	if s.Health == kvpb.Health_REJOINING {
		text = "lost its data, rejoining"
	}
	if s.HealthReason != "" {
		// The rest says what to do on the node.
		cause, _, _ := strings.Cut(s.HealthReason, "; ")
		text += ": " + cause
	}
	return text
}

func role(m *kvpb.GroupMember) string {
	switch {
	case m.Role == kvpb.MemberRole_OUTGOING && m.ThenLearner:
		return "voter, becoming a learner"
	case m.Role == kvpb.MemberRole_OUTGOING:
		return "voter, leaving"
	case m.Role == kvpb.MemberRole_VOTER:
		return "voter"
	case m.Promote:
		return "learner, becoming a voter"
	}
	return "learner"
}

func (m *Members) print(w io.Writer) error {
	err := style.Table(w, "NODE\tADDRESS\tROLE\tSTATE\tBEHIND\tPRIORITY\tNOTE", func(row func(cells ...any)) {
		for _, x := range m.Members {
			behind := "?"
			switch {
			case x.Replica == 0:
				row(x.Node, "", x.Role, x.State, "", "", x.Note)
				continue
			case x.Behind != nil:
				behind = fmt.Sprint(*x.Behind)
			}
			row(x.Node, x.Address, x.Role, x.State, behind, x.Priority, x.Note)
		}
	})
	if err != nil {
		return err
	}
	change := "settled"
	switch {
	case m.Joint:
		change = "changing voters: decisions need majorities of both the old and the new ones"
	case !m.Settled:
		change = "changing"
	}
	if m.TransferringTo != 0 {
		change += fmt.Sprintf("; transferring leadership to node %d", m.TransferringTo)
	}
	_, err = fmt.Fprintf(w, "cluster %s, term %d, configuration %d (%s)\n", m.Cluster, m.Term, m.ConfigIndex, change)
	if line := m.survey.line(); line != "" && err == nil {
		_, err = fmt.Fprintf(w, "keyspaces: %s\n", line)
	}
	for _, problem := range m.Problems {
		if err == nil {
			_, err = fmt.Fprintf(w, "problem: %s\n", problem)
		}
	}
	for _, warning := range m.Warnings {
		if err == nil {
			_, err = fmt.Fprintf(w, "warning: %s\n", warning)
		}
	}
	return err
}
