package dev

import (
	"cmp"
	"context"
	"fmt"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/shell"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/env"
)

// nodeRow is a node in the output of NODES.
type nodeRow struct {
	Node    env.NodeID `json:"node"`
	Address string     `json:"address"`
	State   string     `json:"state"`
	// In an unsharded cluster.
	Role    string `json:"role,omitempty"`
	Term    uint64 `json:"term,omitempty"`
	Leader  uint64 `json:"leader,omitempty"`
	Commit  uint64 `json:"commit,omitempty"`
	Applied uint64 `json:"applied,omitempty"`
	// In a sharded cluster: the partitions that it leads and holds, its role in the metadata group,
	// and the version of its partition table.
	Leads    *int   `json:"leads,omitempty"`
	Holds    *int   `json:"holds,omitempty"`
	Metadata string `json:"metadata,omitempty"`
	Table    uint64 `json:"table,omitempty"`
	Side     string `json:"side,omitempty"`
}

func (c *Cluster) row(ctx context.Context, id env.NodeID) nodeRow {
	r := nodeRow{Node: id, Address: c.members[id], State: "up"}
	if side, cut := c.cut.Side(id); cut {
		r.Side = string(rune('A' + side - 1))
	}
	st, err := c.Status(ctx, id)
	if err != nil || st == nil {
		r.State = c.stopped[id]
		if err != nil {
			r.State = "no answer: " + err.Error()
		}
		return r
	}
	n := nodestatus.Report{Status: st}.Summary()
	switch {
	case n.Failure != "":
		r.State = "failed: " + n.Failure
	case n.Refused != "":
		r.State = "refused: " + n.Refused
	}
	if c.Sharded() {
		leads, holds, metadata := n.Holdings()
		r.Leads, r.Holds, r.Metadata, r.Table = &leads, &holds, cmp.Or(metadata, "-"), n.TableVersion
		return r
	}
	for _, g := range n.Groups {
		r.Role, r.Term, r.Leader, r.Commit, r.Applied = g.Role, g.Term, g.Leader, g.Commit, g.Applied
	}
	return r
}

func (c *Cluster) nodes(ctx context.Context, s *shell.Session, _ []string) error {
	var rows []nodeRow
	for _, id := range c.IDs() {
		rows = append(rows, c.row(ctx, id))
	}
	if s.Format == style.JSON {
		return s.Print("", rows)
	}
	head := "NODE\tADDRESS\tSTATE\tROLE\tTERM\tLEADER\tCOMMIT\tAPPLIED\tSIDE"
	if c.Sharded() {
		head = "NODE\tADDRESS\tSTATE\tPARTITIONS\tMETADATA\tTABLE\tSIDE"
	}
	return style.Table(s.Streams.Out, head, func(row func(cells ...any)) {
		for _, r := range rows {
			side := cmp.Or(r.Side, "-")
			switch {
			case r.Holds != nil:
				row(r.Node, r.Address, r.State, fmt.Sprintf("leads %d of %d", *r.Leads, *r.Holds), r.Metadata, style.NonZero(r.Table), side)
			case c.Sharded():
				row(r.Node, r.Address, r.State, "", "", "", side)
			case r.Role == "":
				row(r.Node, r.Address, r.State, "", "", "", "", "", side)
			default:
				row(r.Node, r.Address, r.State, r.Role, r.Term, cmp.Or(style.NonZero(r.Leader), "none"), r.Commit, r.Applied, side)
			}
		}
	})
}
