package secure

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// retireBefore is how long before one of its certificates expires a connection becomes stale.
	retireBefore = 10 * time.Second
	// drainTime lets calls finish on an outgoing connection after the node's CA was removed. The
	// node has usually been renewed since the handshake.
	drainTime = 2 * time.Second
)

// Conn is a connection whose other end has shown a certificate. It is closed when the verdict on
// that certificate changes (SEC-4): an accepted certificate expires or loses its CA, or a rejected
// certificate becomes acceptable, so that its owner connects again. Closing the connection covers
// every protocol, and costs nothing for each request.
type Conn struct {
	*tls.Conn
	of *Credentials
	// chain is the other end's, and usage says whether that is a server or a client.
	chain    []*x509.Certificate
	usage    x509.ExtKeyUsage
	accepted bool
	// own are the credentials of the handshake. The connection is stale from staleAt on.
	own     *loaded
	staleAt time.Time
	// draining is set when the connection is about to be closed.
	draining atomic.Bool

	// The chain was last verified with checked, and must be verified again after due, unless that
	// is zero. openConns.mu guards both.
	checked *loaded
	due     time.Time
}

// Stale reports whether new calls should use a new connection: the credentials have changed since
// the handshake, or this connection will be closed soon.
func (k *Conn) Stale() bool {
	return k.draining.Load() || k.of.loaded.Load() != k.own || !k.staleAt.IsZero() && time.Now().After(k.staleAt)
}

// Close implements net.Conn.
func (k *Conn) Close() error {
	o := &k.of.open
	o.mu.Lock()
	o.forget(k)
	o.mu.Unlock()
	return k.Conn.Close()
}

// openConns are the connections to review. Their timer runs only while there are any, so
// Credentials need no Close.
type openConns struct {
	mu    sync.Mutex
	conns map[*Conn]struct{}
	timer *time.Timer
	// armed is when the timer fires.
	armed time.Time
}

// track starts to review a connection. l are the credentials of its handshake, and peer is the
// validity of the other end's chain, which is zero if the chain was rejected.
func (c *Credentials) track(l *loaded, conn *tls.Conn, usage x509.ExtKeyUsage, peer Validity) *Conn {
	now := time.Now()
	k := &Conn{Conn: conn, of: c, chain: conn.ConnectionState().PeerCertificates, usage: usage, accepted: peer.Root != nil, own: l, checked: l}
	k.due = peer.Until
	if !k.accepted {
		k.due = validFrom(k.chain, now)
	}
	ends := peer.Until
	if own := l.validity.Until; own.After(now) && own.Before(ends) {
		ends = own
	}
	if k.accepted {
		// Near the end, half of the remaining time leaves room for a late renewal.
		k.staleAt = ends.Add(-min(retireBefore, ends.Sub(now)/2))
	}
	o := &c.open
	o.mu.Lock()
	if o.conns == nil {
		o.conns = map[*Conn]struct{}{}
	}
	o.conns[k] = struct{}{}
	o.arm(c, now, k.due)
	o.mu.Unlock()
	if c.loaded.Load() != l { // they were reloaded during the handshake
		c.reviewConns()
	}
	return k
}

// validFrom returns when the last certificate of a chain becomes valid, or zero if all have.
func validFrom(chain []*x509.Certificate, now time.Time) time.Time {
	last := slices.MaxFunc(chain, func(a, b *x509.Certificate) int { return a.NotBefore.Compare(b.NotBefore) })
	if last.NotBefore.After(now) {
		return last.NotBefore
	}
	return time.Time{}
}

// arm makes the timer fire just after due, and within RefreshEvery in any case. That also covers
// jumps of the wall clock, which timers do not follow. The caller holds mu.
func (o *openConns) arm(c *Credentials, now, due time.Time) {
	wait := RefreshEvery
	if !due.IsZero() {
		wait = min(wait, min(due.Sub(now), RefreshEvery)+time.Millisecond)
	}
	if o.timer != nil && !now.Add(wait).Before(o.armed) {
		return
	}
	o.disarm()
	o.timer, o.armed = time.AfterFunc(wait, c.Refresh), now.Add(wait)
}

func (o *openConns) disarm() {
	if o.timer != nil {
		o.timer.Stop()
		o.timer = nil
	}
}

func (o *openConns) forget(k *Conn) {
	delete(o.conns, k)
	if len(o.conns) == 0 {
		o.disarm()
	}
}

// reviewConns closes the connections whose verdict has changed, and sets the timer for the rest.
func (c *Credentials) reviewConns() {
	o := &c.open
	o.mu.Lock()
	l, now, closing := c.loaded.Load(), time.Now(), map[*Conn]string{}
	if !now.Before(o.armed) {
		o.disarm()
	}
	for k := range o.conns {
		if reason := k.review(l, now); reason != "" {
			closing[k] = reason
			o.forget(k)
		} else {
			o.arm(c, now, k.due)
		}
	}
	o.mu.Unlock()
	for k, reason := range closing {
		level := slog.LevelInfo
		if l.identity.Role != Node && !c.foreign {
			level = slog.LevelDebug // a client connects again, and reports an error if that fails
		}
		c.log.Log(context.Background(), level, "closing a connection", "address", k.RemoteAddr().String(), "reason", reason)
		// Closing the TLS connection could block, if the other end has stopped reading.
		_ = k.NetConn().Close()
	}
}

// review returns why the connection must be closed, or "". The caller holds openConns.mu.
func (k *Conn) review(l *loaded, now time.Time) (reason string) {
	due := !k.due.IsZero() && now.After(k.due)
	if !due && (k.checked == l || k.checked.files.trustsLike(l.files)) {
		k.checked = l
		return ""
	}
	k.checked = l
	v, err := l.cas.Verify(k.chain, now, k.usage)
	switch {
	case !k.accepted && err == nil:
		return "its certificate was rejected, and has become valid"
	case !k.accepted:
		k.due = validFrom(k.chain, now)
	case err == nil:
		k.due = v.Until
	case k.usage == x509.ExtKeyUsageServerAuth && !due:
		k.draining.Store(true)
		if end := now.Add(drainTime); end.Before(k.due) {
			k.due = end
		}
	default:
		return "the certificate from its handshake is no longer valid: " + err.Error()
	}
	return ""
}
