package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/feature"
)

// confirmationsEnd is how long after a majority has a list of users no node relies on an older one.
// The margin is for clocks that run at different rates.
const confirmationsEnd = users.ConfirmedFor + users.ConfirmedFor/10

// spread says how far a change of the users has reached the nodes.
type spread struct {
	// behind has the addresses of the members that may lack the change.
	behind []string
	// settled is false if one of those members responds, or if no node does.
	settled bool
	// expiring is set if those members can no longer renew the confirmation of their lists, and
	// expired once these confirmations have ended.
	expiring, expired bool
}

// spreadOf returns the spread of a version of the table, except for expired.
func spreadOf(reports []nodestatus.Report, version uint64) spread {
	members := map[uint64]string{}
	answered := map[uint64]uint64{}
	for _, r := range reports {
		answered[r.Status.GetNode()] = r.Status.GetTableVersion()
		for _, m := range r.Status.GetMembers() {
			members[m.Node] = m.ClientAddress
		}
	}
	s := spread{behind: []string{}, settled: len(members) > 0}
	for id, address := range members {
		if has, alive := answered[id]; has < version {
			s.behind = append(s.behind, address)
			s.settled = s.settled && !alive
		}
	}
	slices.Sort(s.behind)
	s.expiring = 2*len(s.behind) < len(members) && nodestatus.Level(reports) >= feature.LevelPermissions
	return s
}

// awaitTable waits up to --wait until all responding nodes have a version of the table, and the
// others no longer rely on an older one.
func (s accessCommands) awaitTable(ctx context.Context, version uint64) spread {
	var expiringSince time.Time
	for until := time.Now().Add(s.wait); ; time.Sleep(retryPause) {
		now := spreadOf(nodestatus.QueryAll(ctx, s.Endpoints), version)
		if !now.settled && len(now.behind) == 0 { // No node has responded.
			now.behind = slices.Sorted(slices.Values(s.Endpoints))
		}
		if now.expiring && expiringSince.IsZero() {
			expiringSince = time.Now()
		}
		now.expired = !expiringSince.IsZero() && time.Since(expiringSince) >= confirmationsEnd
		done := now.settled && (len(now.behind) == 0 || now.expired || !now.expiring)
		if done || ctx.Err() != nil || time.Now().After(until) {
			return now
		}
	}
}

func (s accessCommands) warnOfUnconfirmed(spread spread) {
	consequence := "it may enforce the old permissions until it reaches the other nodes"
	if spread.expired {
		consequence = "until it has the change, it serves only stale reads of what it had before"
	}
	for _, address := range spread.behind {
		s.streams.Talk("warning: the node at %s has not confirmed the change: %s", address, consequence)
	}
}
