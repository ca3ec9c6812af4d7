package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// Ask returns the placement as its driver reports it, or else as another node knows it.
func (m *Mover) Ask(ctx context.Context) (*Placement, error) {
	if m.driver != "" {
		if r, err := nodestatus.QueryPlacement(ctx, m.driver); err == nil && r.Driver {
			return m.learn(r), nil
		}
		m.driver = ""
	}
	replies := m.askAll(ctx, m.Endpoints)
	if best := pick(replies); best != nil && !best.resp.Driver {
		// The driver may not be among the endpoints.
		replies = append(replies, m.askAll(ctx, hints(replies))...)
	}
	best := pick(replies)
	if best == nil {
		return nil, m.unanswered(ctx, replies)
	}
	if best.resp.Driver {
		m.driver = best.address
	}
	return m.learn(best.resp), nil
}

// placed is one node's response to a request for the placement.
type placed struct {
	address string
	resp    *kvpb.PlacementResponse
	err     error
}

func (m *Mover) askAll(ctx context.Context, addresses []string) []placed {
	replies := make([]placed, len(addresses))
	var asked sync.WaitGroup
	for i, address := range addresses {
		asked.Go(func() {
			resp, err := nodestatus.QueryPlacement(ctx, address)
			replies[i] = placed{address, resp, err}
		})
	}
	asked.Wait()
	return replies
}

// pick returns the newest response from a driver, or else the newest response from any node. It
// returns nil if there is none.
func pick(replies []placed) *placed {
	var best *placed
	for i := range replies {
		a := &replies[i]
		switch {
		case a.err != nil || a.resp.Code != kvpb.Code_OK:
		case best == nil,
			a.resp.Driver && !best.resp.Driver,
			a.resp.Driver == best.resp.Driver && a.resp.TableVersion > best.resp.TableVersion:
			best = a
		}
	}
	return best
}

// hints returns the driver addresses that the responses name and that have not been queried yet.
func hints(replies []placed) []string {
	var out []string
	for _, a := range replies {
		hint := a.resp.GetLeaderAddress()
		asked := slices.ContainsFunc(replies, func(b placed) bool { return b.address == hint })
		if hint != "" && !asked && !slices.Contains(out, hint) {
			out = append(out, hint)
		}
	}
	return out
}

// learn remembers the addresses of further nodes, in case the endpoints leave the cluster.
func (m *Mover) learn(r *kvpb.PlacementResponse) *Placement {
	for _, n := range r.Nodes {
		if n.Address != "" && !slices.Contains(m.Endpoints, n.Address) {
			m.Endpoints = append(m.Endpoints, n.Address)
		}
	}
	return placementOf(r)
}

// unanswered returns the error for when no node knows the placement.
func (m *Mover) unanswered(ctx context.Context, replies []placed) error {
	var why []string
	for _, a := range replies {
		if a.err != nil {
			why = append(why, fmt.Sprintf("%s: %v", a.address, a.err))
			continue
		}
		why = append(why, fmt.Sprintf("%s: %s", a.address, nodestatus.RejectionText(a.resp.Message)))
		if is, err := nodestatus.QueryNode(ctx, a.address); err == nil && !is.Sharded {
			return exit.With(exit.Denied, fmt.Errorf("cluster %s is unsharded", is.ClusterName), forMembers)
		}
	}
	return exit.With(exit.NotApplied, errors.New("no node reports the placement: "+strings.Join(why, "; ")), outcome.ReachableHint)
}
