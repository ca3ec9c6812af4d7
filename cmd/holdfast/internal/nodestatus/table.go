package nodestatus

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
)

// PrintTable writes the nodes as a table.
func PrintTable(w io.Writer, nodes []Node) error {
	head, lines := "NODE\tENDPOINT\tSTATE\tROLE\tTERM\tLEADER\tCOMMIT\tAPPLIED\tUPTIME\tNOTE", (*Node).groupLines
	if slices.ContainsFunc(nodes, func(n Node) bool { return n.Sharded }) {
		head, lines = "NODE\tENDPOINT\tSTATE\tPARTITIONS\tMETADATA\tTABLE\tUPTIME\tNOTE", (*Node).summaryLine
	}
	return style.Table(w, head, func(row func(cells ...any)) {
		for i := range nodes {
			n := &nodes[i]
			state, note, uptime := "no answer", n.Error, ""
			if n.Alive {
				state, note = n.state()
				uptime = (time.Duration(n.UptimeMS) * time.Millisecond).Truncate(time.Second).String()
			}
			for _, cells := range lines(n) {
				row(append(append([]any{style.NonZero(n.Node), n.Endpoint, state}, cells...), uptime, note)...)
			}
		}
	})
}

// groupLines returns one line for each group of a node in an unsharded cluster.
func (n *Node) groupLines() (lines [][]any) {
	for _, g := range n.Groups {
		leader := "none"
		if g.Leader != 0 {
			leader = fmt.Sprint(g.Leader)
		}
		lines = append(lines, []any{g.Role, g.Term, leader, g.Commit, g.Applied})
	}
	if len(lines) == 0 {
		lines = [][]any{{"", "", "", "", ""}}
	}
	return lines
}

// summaryLine returns one line that sums up the replicas of a node in a sharded cluster.
func (n *Node) summaryLine() [][]any {
	if !n.Alive {
		return [][]any{{"", "", ""}}
	}
	table := "none"
	if n.TableVersion > 0 {
		table = fmt.Sprint(n.TableVersion)
	}
	leads, replicas, metadata := n.Holdings()
	return [][]any{{fmt.Sprintf("leads %d of %d", leads, replicas), metadata, table}}
}

// Holdings counts the partitions that a node leads and has replicas of, and returns its role in the
// metadata group.
func (n *Node) Holdings() (leads, replicas int, metadata string) {
	for _, g := range n.Groups {
		if g.Metadata {
			metadata = g.Role
			continue
		}
		replicas++
		if g.Role == leaderRole {
			leads++
		}
	}
	return leads, replicas, metadata
}

// leaderRole is the role of a leader in a node's status.
const leaderRole = "leader"

// state returns one word for the state of a node that responded, and a note, such as its reason.
func (n *Node) state() (state, why string) {
	switch {
	case n.Failure != "":
		return "failed", n.Failure
	case n.Health != "":
		return n.Health, n.HealthReason
	case n.Refused != "":
		return "refused", n.Refused
	case n.Sharded && n.TableVersion == 0:
		return "joining", "waiting to hear from the other nodes of its cluster"
	case n.Unreachable > 0:
		return "unreachable", "leaders do not hear from it: check its address and the network"
	case len(n.Problems) > 0:
		return n.Problems[0].State, n.Problems[0].Message
	case n.Behind > 0:
		return "behind", "catching up"
	}
	notes := []string{n.keyspaces()}
	if n.Verified != nil {
		notes = append(notes, "data verified "+n.Verified.Finished.Format("2006-01-02 15:04 MST"))
	}
	return "up", strings.Trim(strings.Join(notes, "; "), "; ")
}

// keyspaces names the keyspaces for which the node has ports, or returns "".
func (n *Node) keyspaces() string {
	var names []string
	for _, p := range n.EtcdPorts {
		name := p.Keyspace
		if p.Refusal != "" {
			name += " (refuses clients)"
		}
		names = append(names, name)
	}
	if len(names) == 0 {
		return ""
	}
	slices.Sort(names)
	return "keyspaces: " + strings.Join(slices.Compact(names), ", ")
}
