package auth

import (
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/ratelimit"
)

// maxSeen bounds the identities that the log remembers. The CA of a keyspace can issue any number.
const maxSeen = 1 << 16

// auditLog writes the audit log (ACCESS-6). Operators filter on its messages and fields, so they
// must not change.
type auditLog struct {
	log   *slog.Logger
	count func(Reason)
	// seen are the identities that have connected, and added counts them.
	seen  sync.Map
	added atomic.Uint64
	lines ratelimit.Counter[[2]string]
}

// connected logs the first call or connection of each identity since the node started.
func (a *auditLog) connected(who *Principal, address string) {
	if _, seen := a.seen.LoadOrStore(who.Identity, true); !seen {
		a.log.Info("new caller", "caller", who.String(), "address", address)
		if a.added.Add(1)%maxSeen == 0 {
			a.seen.Clear()
		}
	}
}

// denied counts a denial, and logs at most one per second for each client and reason. who is nil
// for unauthenticated clients, which count as one client.
func (a *auditLog) denied(who *Principal, address string, reason Reason) {
	a.count(reason)
	if name := nameOf(who); a.lines.Allow([2]string{name, string(reason)}, 1, time.Second, time.Now()) {
		a.log.Warn("refused a caller", "caller", name, "address", address, "reason", reason)
	}
}

// changed logs an operator's request. Commands repeat a request until it is done, so the same line
// is logged at most once per second.
func (a *auditLog) changed(who *Principal, address, request, outcome string) {
	if name := nameOf(who); a.lines.Allow([2]string{name, request + outcome}, 1, time.Second, time.Now()) {
		a.log.Info("request to change the cluster", "caller", name, "address", address, "request", request, "outcome", outcome)
	}
}

func nameOf(who *Principal) string {
	if who == nil {
		return "unknown"
	}
	return who.String()
}
