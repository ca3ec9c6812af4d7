package recovercmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/recovery"
)

// list names nodes or partitions: "node 1", "nodes 1 and 4", "nodes 1, 2 and 4".
func list(one, many string, ids []uint64) string {
	words := make([]string, len(ids))
	for i, id := range ids {
		words[i] = fmt.Sprint(id)
	}
	last := len(words) - 1
	if last < 0 {
		return "no " + many
	}
	if last == 0 {
		return one + " " + words[0]
	}
	return many + " " + strings.Join(words[:last], ", ") + " and " + words[last]
}

func nodes(ids []uint64) string { return list("node", "nodes", ids) }

func continuing(p *recovery.Plan) (ids []uint64) {
	for _, x := range p.Nodes {
		ids = append(ids, x.ID)
	}
	return ids
}

// printCost prints which writes may be lost.
func printCost(streams *style.Streams, p *recovery.Plan) {
	streams.Talk("The new cluster %q continues with the data of %s of cluster %q.", p.Cluster, nodes(continuing(p)), p.From)
	if len(p.Removed) > 0 {
		streams.Talk("It abandons %s. Never start these nodes with their old data again.", nodes(p.Removed))
	}
	var unsure []*recovery.Group
	var complete, empty []uint64
	for i := range p.Groups {
		switch g := &p.Groups[i]; {
		case g.Empty():
			empty = append(empty, g.Group)
		case g.Complete:
			complete = append(complete, g.Group)
		default:
			unsure = append(unsure, g)
		}
	}
	if len(complete) > 0 {
		streams.Talk("\nNothing is lost in %s: a majority of the replicas is left.", list("partition", "partitions", complete))
	}
	if len(empty) > 0 {
		streams.Talk("\n%s: ALL DATA IS LOST in %s: no node has a copy. The new cluster starts without this data.",
			streams.ErrPaint().Bad("warning"), list("partition", "partitions", empty))
	}
	printKeyspaces(streams, p, len(empty) > 0)
	if len(unsure) == 0 {
		return
	}
	streams.Talk("\n%s: WRITES MAY BE LOST: a majority of the replicas is gone. The newest copy is used. Writes after its last\n"+
		"entry are gone, even if they were acknowledged. Writes shortly before it that failed, or whose outcome was unknown,\n"+
		"may turn out to be applied.\n", streams.ErrPaint().Bad("warning"))
	// An error in writing to standard error cannot be reported.
	_ = style.Table(streams.Err, "PARTITION\tCOPY OF\tLAST ENTRY\tLAST WRITE\tREPLICAS WERE ON", func(row func(...any)) {
		for _, g := range unsure {
			partition, written := fmt.Sprint(g.Group), ""
			if !p.Sharded {
				partition = "all data"
			}
			if !g.LastWrite.IsZero() {
				written = g.LastWrite.Local().Format("2006-01-02 15:04:05 MST")
			}
			row(partition, nodes([]uint64{g.Node}), g.Index, written, nodes(g.Voters))
		}
	})
}

// printKeyspaces says what the plan means for each keyspace. Only its own partition knows a
// keyspace, so those of lost partitions cannot be named.
func printKeyspaces(streams *style.Streams, p *recovery.Plan, partitionsLost bool) {
	var lines []string
	for i := range p.Groups {
		g := &p.Groups[i]
		fate := "WRITES MAY BE LOST"
		if g.Complete {
			fate = "nothing is lost"
		}
		for _, name := range g.Keyspaces {
			lines = append(lines, fmt.Sprintf("  %s (partition %d): %s", name, g.Group, fate))
		}
	}
	if len(lines) > 0 {
		slices.Sort(lines)
		streams.Talk("\nThese keyspaces continue, with higher revisions and without their history:\n%s", strings.Join(lines, "\n"))
	}
	if partitionsLost {
		streams.Talk("Any keyspace of etcd's API that is not named here starts empty, so all its locks are free.")
	}
}

// printNext prints how to apply a plan.
func printNext(streams *style.Streams, p *recovery.Plan) {
	streams.Talk("\nNothing was changed. To continue, run this on %s:\n"+
		"  holdfast recover apply --plan FILE --accept-data-loss DIR NEWDIR", nodes(continuing(p)))
}

// printStart prints how to start the new cluster, including new certificates if it is secure.
func printStart(streams *style.Streams, p *recovery.Plan, old, made string, secureCluster bool) {
	streams.Talk("\n%s is ready. Start the node as before, but with --cluster %s --data %s.", made, p.Cluster, made)
	if len(p.Nodes) > 1 {
		streams.Talk("The new cluster needs all of its nodes: %s.", nodes(continuing(p)))
	}
	if secureCluster {
		streams.Talk("It needs certificates with its new name: `holdfast certs create --cluster %s --ca-dir DIR`.", p.Cluster)
	}
	if !p.Sharded {
		streams.Talk("Start other nodes with an empty --data and --join, and add them with `holdfast cluster add`.")
	}
	streams.Talk("Do not start a node with %s again. Delete it when the new cluster works.", old)
}
