package server

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/grpcio"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/health"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/node"
	"github.com/holdfastdb/holdfast/kv/node/control"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// ErrWasSecure means that the node was secure in its previous run, and would now be insecure.
var ErrWasSecure = errors.New("this node was secure in its previous run, but --tls-dir is missing")

// loadCredentials reads the certificate in TLSDir, which must be this node's.
func (s *Server) loadCredentials() error {
	if s.cfg.TLSDir == "" {
		if s.cfg.TLSOptional {
			return errors.New("--tls-optional needs --tls-dir")
		}
		return nil
	}
	credentials, err := secure.Load(s.cfg.TLSDir, s.log)
	if err != nil {
		return fmt.Errorf("the TLS directory: %w", err)
	}
	is, want := credentials.Identity(), secure.NodeIdentity(s.cfg.ClusterName, uint64(s.cfg.Node))
	if is != want {
		return fmt.Errorf("the certificate in %s names %s: give each node its own directory", s.cfg.TLSDir, is.Mismatch(want))
	}
	if err := credentials.Validity().Check(time.Now()); err != nil {
		s.log.Error("nobody will accept the certificate of this node: check the clock, or renew it; no restart is needed", "directory", s.cfg.TLSDir, "error", err)
	}
	s.secure = &dial.Secure{Credentials: credentials, Optional: s.cfg.TLSOptional}
	return nil
}

// checkSecureMode fails if a secure node would become insecure by mistake (SRV-9), and records the
// current mode.
func (s *Server) checkSecureMode() error {
	wasSecure, err := datadir.WasSecure(s.cfg.FS, s.dir.Path())
	switch isSecure := s.secure != nil; {
	case err != nil:
		return fmt.Errorf("cannot determine whether the node was secure before: %w", err)
	case wasSecure && !isSecure && !s.cfg.Insecure:
		return ErrWasSecure
	case wasSecure != isSecure:
		return datadir.SetSecure(s.cfg.FS, s.dir.Path(), isSecure)
	}
	return nil
}

// requiresTLS reports whether the node only accepts clients with TLS.
func (s *Server) requiresTLS() bool { return s.secure != nil && !s.secure.Optional }

// exposed reports whether clients on other machines may do everything without authenticating,
// although the operator has not confirmed that with --insecure.
func (s *Server) exposed() bool {
	if s.requiresTLS() || s.cfg.Insecure {
		return false
	}
	return routable(s.listener) || routable(s.redisListener) || slices.ContainsFunc(s.keyspaces, func(k etcd.Keyspace) bool {
		return k.Secure == nil && routable(k.Listener)
	})
}

// routable reports whether other machines can reach a listener, which may be nil.
func routable(l net.Listener) bool {
	if l == nil {
		return false
	}
	tcp, ok := l.Addr().(*net.TCPAddr)
	return ok && !tcp.IP.IsLoopback()
}

// newGate sets up the authorization of clients and the related metrics, and warns if the node is
// exposed.
func (s *Server) newGate() *grpcio.Gate {
	denied := newDeniedCounter(s.registry)
	gauge := func(name, help string, value func() float64) {
		s.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value))
	}
	gauge("holdfast_insecure", "1 if everybody who reaches this node from another machine may read, write and delete everything, and --insecure was not given.",
		func() float64 { return oneIf(s.exposed()) })
	if s.exposed() {
		s.log.Warn("OPEN TO EVERYBODY: whoever reaches this address can read, write and delete all data; "+
			"`holdfast certs create` makes certificates and --tls-dir uses them, --insecure says that this is meant", "address", s.Addr())
	}
	if s.secure != nil || len(s.etcdSecure) > 0 {
		s.etcdGuard = auth.NewGuard(func(id uint64) bool { return s.peers.IsMember(env.NodeID(id)) }, s.log, denied)
		s.node.OnUsers(s.etcdGuard.SetUsers)
		ctx, cancel := context.WithCancel(context.Background())
		s.endRefresh = cancel
		s.running.Go(func() { s.refreshCredentials(ctx) })
	}
	if s.secure != nil {
		s.guard = s.etcdGuard
		s.node.OnConfirmation(s.setConfirmed)
		gauge("holdfast_certificate_expiry_seconds", "When the certificate of this node expires, or a CA in its chain if that is earlier, in seconds since 1970.",
			func() float64 { return float64(s.secure.Credentials.Expires().Unix()) })
		gauge("holdfast_certificate_reload_failed", "1 if the files in --tls-dir were rejected, and the node still uses earlier ones. The log has the reason.",
			func() float64 { return oneIf(s.secure.Credentials.ReloadFailed()) })
	}
	return &grpcio.Gate{Secure: s.secure, Guard: s.guard}
}

// setConfirmed passes a confirmation of the list of users to the guard. The clocks are read in the
// order in which a pause between them shortens the confirmation.
func (s *Server) setConfirmed(c control.Confirmation) {
	now := time.Now()
	s.guard.SetConfirmed(now.Add(c.Until.Sub(s.clock.Now())), c.Frozen)
}

// followLevel returns a function that tells any goroutine the feature level in the node's table.
// Only the permission checks need it, so an insecure node does not keep it up to date. It must
// be called before the loop runs.
func (s *Server) followLevel() func() uint64 {
	var level atomic.Uint64
	var poll func()
	poll = func() {
		if table := s.node.Table(); table != nil {
			level.Store(table.Cluster.Level)
		}
		if s.guard != nil && level.Load() < feature.MaxLevel {
			time.AfterFunc(control.IsolationPoll, func() { s.loop.Post(poll) })
		}
	}
	poll()
	return level.Load
}

// newDeniedCounter registers the metric of denied calls, and returns the function that counts one.
func newDeniedCounter(reg prometheus.Registerer) func(auth.Reason) {
	denied := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "holdfast_denied_total",
		Help: "Calls that were denied, by reason: no TLS, an invalid certificate, a wrong token or password, or a missing permission.",
	}, []string{"reason"})
	reg.MustRegister(denied)
	for _, reason := range []auth.Reason{auth.NoTLS, auth.BadCertificate, auth.BadSecret, auth.NoPermission} {
		denied.WithLabelValues(string(reason))
	}
	return func(reason auth.Reason) { denied.WithLabelValues(string(reason)).Inc() }
}

func oneIf(condition bool) float64 {
	if condition {
		return 1
	}
	return 0
}

// refreshCredentials looks for new certificates until ctx ends.
func (s *Server) refreshCredentials(ctx context.Context) {
	ticker := time.NewTicker(secure.RefreshEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			if s.secure != nil {
				s.secure.Credentials.Refresh()
			}
			for _, own := range s.etcdSecure {
				own.Credentials.Refresh()
			}
		case <-ctx.Done():
			return
		}
	}
}

// certificateProblems returns why the node or one of its keyspaces rejects clients that it should
// accept, or may accept those that it should reject.
func (s *Server) certificateProblems() (problems []*kvpb.NodeProblem) {
	check := func(own *dial.Secure, where string) {
		if err := own.Credentials.Validity().Check(time.Now()); err != nil {
			problems = append(problems, health.BadCertificate.Problem("nobody accepts the certificate in %s: %v", where, err))
		}
		if why := own.Credentials.ReloadFailure(); why != "" {
			problems = append(problems, health.BadCertificate.Problem("it still uses earlier files than those in %s: %s", where, validUTF8(why)))
		}
	}
	if s.secure != nil {
		check(s.secure, "--tls-dir")
	}
	for _, name := range slices.Sorted(maps.Keys(s.etcdSecure)) {
		check(s.etcdSecure[name], "--etcd-tls-dir of keyspace "+name)
	}
	return problems
}

// describeSecurity adds the node's security settings to a status.
func (s *Server) describeSecurity(st *kvpb.NodeStatus) {
	st.Security = &kvpb.Security{Exposed: s.exposed()}
	if s.secure != nil {
		st.Security.Tls, st.Security.Optional = true, s.secure.Optional
		st.Security.CertificateExpires = s.secure.Credentials.Expires().Unix()
	}
}

// backend extends the node with its security settings and with the samples of its metrics.
type backend struct {
	*node.Node
	server *Server
}

// Status implements grpcio.Backend.
func (b *backend) Status() *kvpb.NodeStatus {
	st := b.Node.Status()
	b.server.describeSecurity(st)
	b.server.describeEtcdPorts(st)
	return st
}

// Recent implements grpcio.Recorder.
func (b *backend) Recent() *kvpb.RecentResponse {
	return b.server.recent.response(uint64(b.server.cfg.Node))
}
