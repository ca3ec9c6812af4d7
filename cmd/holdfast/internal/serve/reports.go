package serve

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
)

// askTimeout is how long a reachable node may take to respond, and askPause is the pause between
// two queries.
var askTimeout, askPause = 10 * time.Second, 200 * time.Millisecond

// nodeReport is the status of a node and, in a sharded cluster, its partition table.
type nodeReport struct {
	endpoint string
	// status is nil if the node did not respond, and err is then the reason.
	status *kvpb.NodeStatus
	err    error
	// nodes are the nodes in the table, including removed nodes. It is nil if there is no table.
	nodes []*kvpb.PlacedNode
	// incomplete is the reason why a reachable node did not respond completely.
	incomplete error
}

// askAll asks nodes concurrently.
func askAll(ctx context.Context, addresses []string) []nodeReport {
	reports := make([]nodeReport, len(addresses))
	var asked sync.WaitGroup
	for i, address := range addresses {
		asked.Go(func() {
			t := &reports[i]
			t.endpoint = address
			if t.status, t.err = nodestatus.QueryNode(ctx, address); t.status.GetTableVersion() == 0 {
				return
			}
			p, err := nodestatus.QueryPlacement(ctx, address)
			switch {
			case err != nil:
				t.incomplete = err
			case p.Code != kvpb.Code_OK:
				t.incomplete = errors.New(p.Message)
			default:
				t.nodes = p.Nodes
			}
		})
	}
	asked.Wait()
	return reports
}

// askMembers queries the other members, and waits for the reachable ones to respond, because a node
// that hangs may know something that the others do not (SERVE-2).
func askMembers(ctx context.Context, addresses []string) ([]nodeReport, error) {
	connect.Hurry()
	for begin := time.Now(); ; {
		reports := askAll(ctx, addresses)
		for i := range reports {
			if t := &reports[i]; t.err != nil && isServing(ctx, t.endpoint) {
				t.incomplete = t.err
			}
		}
		i := slices.IndexFunc(reports, func(t nodeReport) bool { return t.incomplete != nil })
		if i < 0 {
			return reports, nil
		}
		if time.Since(begin) >= askTimeout || ctx.Err() != nil {
			return nil, fmt.Errorf("the node at %s is reachable, but does not report what it knows of this one: %w", reports[i].endpoint, reports[i].incomplete)
		}
		sleep.For(ctx, askPause)
	}
}

// isServing reports whether a process serves an address: it accepts a connection and either keeps
// it open or sends something, as a gRPC server does. A proxy without a server behind it closes the
// connection.
func isServing(ctx context.Context, address string) bool {
	dialer := net.Dialer{Timeout: time.Second}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return false
	}
	defer conn.Close()
	if err := conn.SetReadDeadline(time.Now().Add(time.Second)); err != nil {
		return true
	}
	_, err = conn.Read(make([]byte, 1))
	return err == nil || errors.Is(err, os.ErrDeadlineExceeded)
}

// record returns a node's record in the table, or nil if it has none.
func (t *nodeReport) record(id uint64) *kvpb.PlacedNode {
	if i := slices.IndexFunc(t.nodes, func(n *kvpb.PlacedNode) bool { return n.Node == id }); i >= 0 {
		return t.nodes[i]
	}
	return nil
}

// removed reports whether the node was removed, according to the table.
func (t *nodeReport) removed(id uint64) bool {
	n := t.record(id)
	return n != nil && n.State == placement.Removed.String()
}

// member reports whether a node is a member, as far as the reporting node knows. known is false if
// the reporting node is not a member itself.
func (t *nodeReport) member(id uint64) (is, known bool) {
	switch {
	case t.nodes != nil:
		return t.record(id) != nil && !t.removed(id), true
	case t.status.TableVersion > 0: // it has a table, but did not report it
		return slices.ContainsFunc(t.status.Members, func(m *kvpb.Member) bool { return m.Node == id }), true
	}
	for _, g := range t.status.Groups {
		known = known || len(g.Configuration) > 0
		is = is || memberOf(g, id) != nil
	}
	return is, known
}

// memberOf returns a node's entry in the configuration of a group, or nil if it has none.
func memberOf(g *kvpb.GroupStatus, id uint64) *kvpb.GroupMember {
	if i := slices.IndexFunc(g.Configuration, func(m *kvpb.GroupMember) bool { return m.Node == id }); i >= 0 {
		return g.Configuration[i]
	}
	return nil
}

// firstTerm is the term of a cluster's first leader. The first log entry, which all initial members
// have, belongs to the previous term.
const firstTerm = 2

// partOf returns why a node with an empty directory may have been part of a group: it acknowledged
// entries, was added later, or may have been one of several leaders. It returns "" if there is no
// such reason. complete is set if the other nodes have all committed entries.
func partOf(g *kvpb.GroupStatus, teller uint64, self env.NodeID, complete bool) string {
	if m := memberOf(g, uint64(self)); m != nil && m.Generation > 0 {
		return fmt.Sprintf("node %d reports that it was added in generation %d", teller, m.Generation)
	}
	if g.Commit > 0 && g.Term > firstTerm && !complete {
		return fmt.Sprintf("node %d is in term %d with %d entries committed", teller, g.Term, g.Commit)
	}
	for _, p := range g.Peers {
		if p.Node == uint64(self) && p.Match > 0 {
			return fmt.Sprintf("node %d has seen it acknowledge entries up to %d", teller, p.Match)
		}
	}
	return ""
}

// metadata is the node's status in the metadata group, nil if it has no replica.
func (t *nodeReport) metadata() *kvpb.GroupStatus {
	for _, g := range t.status.GetGroups() {
		if g.Group == placement.MetaGroup {
			return g
		}
	}
	return nil
}

// complete reports whether, according to the leader of the metadata group, all its voters except
// self have all committed entries. In that case it does not matter what self may have acknowledged
// and forgotten. The term alone is no evidence, because leadership of that group often moves to the
// node that the table prefers.
func complete(reports []nodeReport, self env.NodeID) bool {
	var leads *kvpb.GroupStatus
	for i := range reports {
		if g := reports[i].metadata(); g != nil && g.Role == "leader" && (leads == nil || g.Term > leads.Term) {
			leads = g
		}
	}
	if leads == nil {
		return false
	}
	for _, p := range leads.Peers {
		if p.Node != uint64(self) && p.Match < leads.Commit && slices.Contains(leads.Voters, p.Node) {
			return false
		}
	}
	return true
}
