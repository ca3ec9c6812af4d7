package server

import (
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// loadEtcdCredentials reads the certificates of the keyspaces that have their own.
func (s *Server) loadEtcdCredentials() error {
	s.etcdSecure = map[string]*dial.Secure{}
	dirs := map[string]string{}
	for _, k := range s.cfg.Etcd {
		dir, seen := dirs[k.Name]
		if seen && dir != k.TLSDir {
			return fmt.Errorf("all addresses of keyspace %q need the same TLS directory", k.Name)
		}
		if k.RequireCertificate && k.TLSDir == "" {
			return fmt.Errorf("keyspace %q needs a TLS directory to require client certificates", k.Name)
		}
		dirs[k.Name] = k.TLSDir
		if seen || k.TLSDir == "" {
			continue
		}
		log := s.log.With("keyspace", k.Name)
		credentials, err := secure.LoadForeign(k.TLSDir, log)
		if err != nil {
			return fmt.Errorf("the TLS directory of keyspace %q: %w", k.Name, err)
		}
		if err := credentials.Validity().Check(time.Now()); err != nil {
			log.Error("no client will accept the certificate of this keyspace: check the clock, or renew it; no restart is needed", "directory", k.TLSDir, "error", err)
		}
		if s.secure != nil && credentials.SharesCA(s.secure.Credentials) {
			log.Warn("the keyspace trusts the CA of the cluster, so it also accepts the certificates of viewers and of revoked users: give it a CA of its own")
		}
		for name, other := range s.etcdSecure {
			if credentials.SharesCA(other.Credentials) {
				log.Warn("two keyspaces trust the same CA, so each accepts the certificates of the other's clients: "+
					"use separate CAs, or `holdfast keyspace set --auth users` with different names", "other", name)
			}
		}
		s.etcdSecure[k.Name] = &dial.Secure{Credentials: credentials}
		s.registerEtcdCertificate(k.Name, credentials)
	}
	return nil
}

func (s *Server) registerEtcdCertificate(keyspace string, credentials *secure.Credentials) {
	gauge := func(name, help string, value func() float64) {
		opts := prometheus.GaugeOpts{Name: name, Help: help, ConstLabels: prometheus.Labels{"keyspace": keyspace}}
		s.registry.MustRegister(prometheus.NewGaugeFunc(opts, value))
	}
	gauge("holdfast_keyspace_certificate_expiry_seconds", "When the certificate in --etcd-tls-dir expires, or its CA if that is earlier, in seconds since 1970.",
		func() float64 { return float64(credentials.Expires().Unix()) })
	gauge("holdfast_keyspace_certificate_reload_failed", "1 if the files in --etcd-tls-dir were rejected, and the node still uses earlier ones. The log has the reason.",
		func() float64 { return oneIf(credentials.ReloadFailed()) })
}

// etcdCertificateExpires is kvpb.EtcdPort.CertificateExpires.
func (s *Server) etcdCertificateExpires(keyspace string) int64 {
	if own := s.etcdSecure[keyspace]; own != nil {
		return own.Credentials.Expires().Unix()
	}
	return 0
}
