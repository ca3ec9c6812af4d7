package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/internal/plural"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Summary is the output of `cluster status` for a sharded cluster.
type Summary struct {
	Cluster string `json:"cluster"`
	// Driver is the placement driver, which is the leader of the metadata group. It is 0 if no
	// driver responds.
	Driver       uint64 `json:"driver"`
	TableVersion uint64 `json:"table_version"`
	Partitions   uint32 `json:"partitions"`
	Replicas     uint32 `json:"replicas"`
	// Problems lists what to fix, most severe first.
	Problems []string `json:"problems"`
	// found has the same problems together with their fixes.
	found []Problem
	// Warnings lists what does not keep the cluster from working, such as slow nodes.
	Warnings []string `json:"warnings,omitempty"`
	// Spare is set if any one node can stop without a partition becoming unavailable.
	Spare bool `json:"spare"`
	// ToleratedFailures is how many more nodes can fail. It is missing if that is unknown, or if a
	// partition is unavailable.
	ToleratedFailures *int         `json:"tolerated_failures,omitempty"`
	Progress          Progress     `json:"progress"`
	Metadata          *PlacedGroup `json:"metadata,omitempty"`
	Nodes             []PlacedNode `json:"nodes"`
	Keyspaces         []Keyspace   `json:"keyspaces,omitempty"`

	survey keyspaceSurvey
}

// summarize combines the reports of the driver and of the nodes.
func summarize(p *Placement, reports []nodestatus.Report) *Summary {
	out := &Summary{
		Driver: p.Driver, TableVersion: p.TableVersion, Partitions: p.Partitions, Replicas: p.Replicas,
		Progress: p.Progress(), Metadata: p.metadata(), Nodes: p.Nodes,
	}
	problems := p.problems()
	if !p.known() { // noDriver comes first
		out.found, problems = problems[:1:1], problems[1:]
	}
	for _, r := range reports {
		if r.Status == nil {
			continue
		}
		if out.Cluster == "" {
			out.Cluster = r.Status.ClusterName
		}
		if x := trouble(r.Status); x.Text != "" {
			out.found = append(out.found, Problem{fmt.Sprintf("node %d: %s", r.Status.Node, x.Text), x.Fix})
		}
	}
	out.found = append(out.found, stalledOrOverloaded(reports)...)
	out.found = append(out.found, problems...)
	// The problems of keyspaces do not make it unsafe to stop a node.
	out.ToleratedFailures = p.toleratedFailures()
	out.Spare = len(out.found) == 0 && out.ToleratedFailures != nil && *out.ToleratedFailures > 0
	out.survey = surveyKeyspaces(reports, int(p.Partitions))
	out.Keyspaces = out.survey.all
	out.found = append(out.found, out.survey.problems()...)
	out.Problems = texts(out.found)
	out.Warnings = slices.Concat(nodestatus.Warnings(reports, time.Now()), p.warnings(), out.survey.warnings())
	return out
}

// trouble returns the problem that a node reports about itself. Its text is empty if there is no
// problem.
func trouble(s *kvpb.NodeStatus) Problem {
	switch {
	case s.Failure != "":
		return Problem{"stopped serving: " + s.Failure, "fix the cause, then restart it with `holdfast server`"}
	case s.Health == kvpb.Health_REJOINING:
		return Problem{health(s), "wait until it has new replicas: `holdfast cluster rebalance --watch`"}
	case s.Health != kvpb.Health_SOUND:
		return Problem{health(s), "restart it with `holdfast server`: it then gets new replicas from the other nodes"}
	case s.Refused != "":
		return Problem{"rejected by the cluster: " + nodestatus.RejectionText(s.Refused), "to use its machine again, join under a new ID with an empty directory: `holdfast server --id N --join HOST:PORT`"}
	case s.TableVersion == 0:
		return Problem{"waiting to hear from the other nodes of its cluster", "start the other nodes with `holdfast server`, and check the network with `holdfast check host`"}
	}
	return Problem{}
}

// summary is `cluster status` of a sharded cluster.
func (s showCommands) summary(ctx context.Context, reports []nodestatus.Report) error {
	p, err := s.mover().Ask(ctx)
	if err != nil {
		return err
	}
	sum := summarize(p, nodestatus.WithKeyspaces(ctx, p.compare(ctx, reports)))
	err = s.show(sum, sum.print, len(sum.Problems) == 0 || !p.known())
	if err == nil && !p.known() {
		return exit.With(exit.NotApplied, errors.New("the metadata group has no leader"),
			"restart its nodes, or restore their connections: it needs a majority; `holdfast status` shows each node")
	}
	return err
}

func (s *Summary) print(w io.Writer) error {
	var text strings.Builder
	fmt.Fprintf(&text, "cluster %s: %s\n", s.Cluster, s.size())
	for _, p := range s.Problems {
		fmt.Fprintf(&text, "problem     %s\n", p)
	}
	for _, warning := range s.Warnings {
		fmt.Fprintf(&text, "warning     %s\n", warning)
	}
	if health := s.health(); health != "" {
		fmt.Fprintf(&text, "health      %s\n", health)
	} else if tolerance := s.tolerance(); tolerance != "" {
		fmt.Fprintf(&text, "tolerance   %s\n", tolerance)
	}
	fmt.Fprintf(&text, "nodes       %s\n", s.states())
	if s.Driver != 0 {
		fmt.Fprintf(&text, "partitions  %s\n", s.Progress.counts())
		if moving := s.Progress.moving(); moving != "" {
			fmt.Fprintf(&text, "moving      %s\n", moving)
		}
	}
	if line := s.survey.line(); line != "" {
		fmt.Fprintf(&text, "keyspaces   %s\n", line)
	}
	if m := s.Metadata; m != nil {
		fmt.Fprintf(&text, "metadata    nodes %s", list(m.Wanted))
		if m.Leader != 0 {
			fmt.Fprintf(&text, ", leader %d", m.Leader)
		}
		if m.Phase != "" {
			fmt.Fprintf(&text, ": %s", m.Phase)
		}
		fmt.Fprintf(&text, " (table version %d)\n", s.TableVersion)
	}
	_, err := io.WriteString(w, text.String())
	return err
}

// size describes the numbers of nodes, partitions and replicas.
func (s *Summary) size() string {
	return fmt.Sprintf("%s, %s, %s each", plural.Of(inService(s.Nodes), "node"),
		plural.Of(int(s.Partitions), "partition"), plural.Of(int(s.Replicas), "replica"))
}

// states counts the nodes by state.
func (s *Summary) states() string {
	counts := map[string]int{}
	var order []string
	for i := range s.Nodes {
		state := s.Nodes[i].shown()
		if state == stateRemoved {
			continue
		}
		counts[state]++
		if counts[state] == 1 {
			order = append(order, state)
		}
	}
	var parts []string
	for _, state := range order {
		parts = append(parts, fmt.Sprintf("%d %s", counts[state], state))
	}
	return strings.Join(parts, ", ")
}
