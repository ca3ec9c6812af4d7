package auth

import (
	"log/slog"
	"sync"
	"time"
)

// Reason is why a caller was refused.
type Reason string

// The reasons, as holdfast_denied_total has them.
const (
	NoTLS          Reason = "no_tls"
	BadCertificate Reason = "certificate"
	BadSecret      Reason = "secret"
	NoRights       Reason = "rights"
)

// audit is the audit log (ACCESS-6).
type audit struct {
	log   *slog.Logger
	count func(Reason)
	// seen are the identities that have called, as many as operators made.
	seen  sync.Map
	lines quota[[2]string]
}

// Admitted logs the first call of each identity since the start.
func (a *audit) Admitted(who *Proof, address string) {
	if _, before := a.seen.LoadOrStore(who.Identity, true); !before {
		a.log.Info("new caller", "caller", who.String(), "address", address)
	}
}

// Refused counts a refusal, and logs one a second for each caller and reason. who is nil for
// strangers, who count as one.
func (a *audit) Refused(who *Proof, address string, why Reason) {
	a.count(why)
	if name := nameOf(who); a.lines.take([2]string{name, string(why)}, 1, time.Now()) {
		a.log.Warn("refused a caller", "caller", name, "address", address, "reason", why)
	}
}

// Changed logs an operator's request. Commands repeat theirs until they are done.
func (a *audit) Changed(who *Proof, address, request, outcome string) {
	if name := nameOf(who); a.lines.take([2]string{name, request + outcome}, 1, time.Now()) {
		a.log.Info("request to change the cluster", "caller", name, "address", address, "request", request, "outcome", outcome)
	}
}

func nameOf(who *Proof) string {
	if who == nil {
		return "unknown"
	}
	return who.String()
}

// quota counts events by key, and forgets all each second.
type quota[K comparable] struct {
	mu    sync.Mutex
	since time.Time
	taken map[K]int
}

// take reports whether an event is within the limit of this second.
func (q *quota[K]) take(key K, limit int, now time.Time) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if now.Sub(q.since) >= time.Second {
		q.since, q.taken = now, map[K]int{}
	}
	q.taken[key]++
	return q.taken[key] <= limit
}
