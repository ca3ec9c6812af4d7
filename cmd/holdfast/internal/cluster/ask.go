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
	answers := m.askAll(ctx, m.Endpoints)
	if best := pick(answers); best != nil && !best.resp.Driver {
		// The driver may be none of the endpoints.
		answers = append(answers, m.askAll(ctx, hints(answers))...)
	}
	best := pick(answers)
	if best == nil {
		return nil, m.unanswered(ctx, answers)
	}
	if best.resp.Driver {
		m.driver = best.address
	}
	return m.learn(best.resp), nil
}

// placed is the answer of a node that was asked for the placement.
type placed struct {
	address string
	resp    *kvpb.PlacementResponse
	err     error
}

func (m *Mover) askAll(ctx context.Context, addresses []string) []placed {
	answers := make([]placed, len(addresses))
	var asked sync.WaitGroup
	for i, address := range addresses {
		asked.Go(func() {
			resp, err := nodestatus.QueryPlacement(ctx, address)
			answers[i] = placed{address, resp, err}
		})
	}
	asked.Wait()
	return answers
}

// pick returns the newest answer of a driver, else the newest of all; nil if there is none.
func pick(answers []placed) *placed {
	var best *placed
	for i := range answers {
		a := &answers[i]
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

// hints are the addresses of the driver that the answers name and that were not asked yet.
func hints(answers []placed) []string {
	var out []string
	for _, a := range answers {
		hint := a.resp.GetLeaderAddress()
		asked := slices.ContainsFunc(answers, func(b placed) bool { return b.address == hint })
		if hint != "" && !asked && !slices.Contains(out, hint) {
			out = append(out, hint)
		}
	}
	return out
}

// learn remembers further nodes, for when the endpoints leave the cluster meanwhile.
func (m *Mover) learn(r *kvpb.PlacementResponse) *Placement {
	for _, n := range r.Nodes {
		if n.Address != "" && !slices.Contains(m.Endpoints, n.Address) {
			m.Endpoints = append(m.Endpoints, n.Address)
		}
	}
	return placementOf(r)
}

// unanswered is the error if no node knows the placement.
func (m *Mover) unanswered(ctx context.Context, answers []placed) error {
	var why []string
	for _, a := range answers {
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
