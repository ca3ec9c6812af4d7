package cluster

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/plural"
)

// Balance describes how evenly the partitions are spread over the nodes. It is the output of
// `cluster balance`.
type Balance struct {
	Partitions uint32 `json:"partitions"`
	Replicas   uint32 `json:"replicas"`
	// Copies is the total number of replicas. With few nodes it is less than partitions × replicas.
	Copies uint32  `json:"copies"`
	Nodes  []Share `json:"nodes"`
}

// Share compares what one node holds with its fair share. Each partition is an equal part of the
// keyspace.
type Share struct {
	Node   uint64 `json:"node"`
	State  string `json:"state"`
	Zone   string `json:"zone,omitempty"`
	Weight uint32 `json:"weight"`
	// Wanted and Held count the replicas that the node should hold and holds. Fair is its share by
	// weight, bounded by one replica of each partition.
	Wanted uint32  `json:"wanted"`
	Held   *uint32 `json:"held,omitempty"`
	Fair   float64 `json:"fair"`
	// Leads counts the partitions that the node leads, and FairLeads is its share of leaders by
	// weight.
	Leads     uint32  `json:"leads"`
	FairLeads float64 `json:"fair_leads"`
	// Keyspace is the fraction of the keyspace that it leads.
	Keyspace float64 `json:"keyspace"`
}

func (s showCommands) balance() *cobra.Command {
	return &cobra.Command{
		Use:     "balance",
		Aliases: []string{"ring"},
		Short:   "Show how evenly partitions are distributed over the nodes",
		Long: "Show each node's replicas and leaders against its fair share: by weight, with at most one replica of each partition. A\n" +
			"partition is an equal part of the keys, so a node that leads a quarter of the partitions serves a quarter of the\n" +
			"keys. In the diagram # is the target and | the fair share. Spreading replicas over zones takes precedence over balance.\n\n" +
			"The column KEYSPACE is that share. It leaves out the keyspaces of etcd's API, each of which is in a single partition.",
		Example: "  holdfast cluster balance\n  holdfast cluster balance -o json",
		Args:    exit.Args(0, 0),
		RunE: func(c *cobra.Command, _ []string) error {
			return s.look(c.Context(), func(p *Placement) any { return p.Balance() }, func(p *Placement, w io.Writer) error { return p.Balance().print(w) })
		},
	}
}

// Balance returns the shares of the nodes.
func (p *Placement) Balance() *Balance {
	r := &Balance{Partitions: p.Partitions, Replicas: p.Replicas, Nodes: []Share{}}
	var usable []int
	for i := range p.Nodes {
		n := &p.Nodes[i]
		if n.State == stateRemoved {
			continue
		}
		if n.usable() {
			usable = append(usable, len(r.Nodes))
		}
		r.Nodes = append(r.Nodes, Share{
			Node: n.Node, State: n.shown(), Zone: n.Zone, Weight: n.Weight, Wanted: n.Wanted, Held: n.Held, Leads: n.Leads,
			Keyspace: float64(n.Leads) / float64(max(p.Partitions, 1)),
		})
	}
	r.Copies = p.Partitions * min(p.Replicas, uint32(len(usable)))
	weights := make([]float64, len(usable))
	for i, at := range usable {
		weights[i] = float64(r.Nodes[at].Weight)
	}
	copies, leads := fair(weights, float64(r.Copies), float64(p.Partitions)), fair(weights, float64(p.Partitions), float64(p.Partitions))
	for i, at := range usable {
		r.Nodes[at].Fair, r.Nodes[at].FairLeads = copies[i], leads[i]
	}
	return r
}

// fair divides total by weight, giving no node more than most. The excess is divided among the
// other nodes.
func fair(weights []float64, total, most float64) []float64 {
	shares := make([]float64, len(weights))
	full := make([]bool, len(weights))
	for again := true; again; {
		again = false
		rest, sum := total, 0.0
		for i, w := range weights {
			if full[i] {
				rest -= most
			} else {
				sum += w
			}
		}
		for i, w := range weights {
			if full[i] {
				continue
			}
			shares[i] = rest * w / sum
			if shares[i] > most {
				shares[i], full[i], again = most, true, true
			}
		}
	}
	return shares
}

// barWidth is the length of the longest bar.
const barWidth = 32

func (r *Balance) print(w io.Writer) error {
	fmt.Fprintf(w, "%s, %s each; a partition is %s %% of the keyspace\n\n", plural.Of(int(r.Partitions), "partition"),
		plural.Of(int(r.Replicas), "replica"), percent(1/float64(max(r.Partitions, 1))))
	most, worst := 0.0, 0.0
	for i := range r.Nodes {
		n := &r.Nodes[i]
		most = max(most, float64(n.Wanted), n.Fair)
		if n.Fair > 0 {
			worst = max(worst, float64(n.Wanted)/n.Fair-1)
		}
	}
	err := style.Table(w, "NODE\tZONE\tWEIGHT\tSTATE\tTARGET\tREPLICAS\tFAIR\tLEADERS\tFAIR\tKEYSPACE\tTARGET (| = fair share)", func(row func(cells ...any)) {
		for i := range r.Nodes {
			n := &r.Nodes[i]
			row(n.Node, n.Zone, n.Weight, n.State, n.Wanted, known(n.Held), fmt.Sprintf("%.1f", n.Fair), n.Leads, fmt.Sprintf("%.1f", n.FairLeads),
				percent(n.Keyspace)+" %", bar(float64(n.Wanted), n.Fair, most))
		}
	})
	if err == nil {
		zones := ""
		if slices.ContainsFunc(r.Nodes, func(n Share) bool { return n.Zone != "" }) {
			zones = " Spreading replicas over zones takes precedence."
		}
		_, err = fmt.Fprintf(w, "\nImbalance: the fullest node is %s %% above its fair share.%s\n", percent(worst), zones)
		if slices.ContainsFunc(r.Nodes, func(n Share) bool { return float64(n.Leads) > 2*n.FairLeads+1 }) {
			_, err = fmt.Fprintln(w, "Few nodes lead partitions until one of them is busy.")
		}
	}
	return err
}

func percent(share float64) string { return strings.TrimSuffix(fmt.Sprintf("%.1f", 100*share), ".0") }

// bar draws a number as a bar, with a mark at the fair share.
func bar(n, fair, most float64) string {
	if most == 0 {
		return ""
	}
	cells := func(x float64) int { return int(math.Round(x * barWidth / most)) }
	filled, mark := cells(n), cells(fair)
	text := strings.Repeat("#", filled) + strings.Repeat(" ", max(mark-filled, 0))
	return text[:mark] + "|" + text[mark:]
}
