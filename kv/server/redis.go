package server

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/redis"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// CheckRedisAddress returns an error if other machines could reach the Redis port without
// authenticating. requiresTLS is set if the node only accepts clients with TLS. insecure is set if
// the operator has confirmed that the node is meant to be insecure.
func CheckRedisAddress(address string, requiresTLS, insecure bool) error {
	if address == "" {
		return nil
	}
	at, err := net.ResolveTCPAddr("tcp", address)
	switch {
	case err != nil:
		return fmt.Errorf("the address %q for Redis clients is invalid: %w", address, err)
	case requiresTLS || insecure || at.IP.IsLoopback():
		return nil
	}
	return fmt.Errorf("other machines could reach %s, and every Redis client can read, write and delete everything", address)
}

func (s *Server) listenForRedis() (err error) {
	if s.cfg.RedisAddress == "" {
		return nil
	}
	if err := CheckRedisAddress(s.cfg.RedisAddress, s.secure != nil && !s.secure.Optional, s.cfg.Insecure); err != nil {
		return err
	}
	s.redisListener, err = s.cfg.listen(s.cfg.RedisAddress)
	return err
}

// serveRedis starts the service for Redis clients, which is a client of this node.
func (s *Server) serveRedis() (err error) {
	if s.redisListener == nil {
		return nil
	}
	store := s.embeddedConfig()
	store.Endpoints = store.Endpoints[:1] // this node
	var admit func(net.Conn) (net.Conn, redis.Access, error)
	if s.secure != nil {
		admit = s.admitRedisClient
	}
	s.redis, err = redis.Start(redis.Config{
		Listener: s.redisListener, Admit: admit, Guard: s.guard, Version: s.cfg.Version, Logger: s.log, Timeout: s.cfg.RedisTimeout,
		AttemptTimeout: s.cfg.redisAttemptTimeout, MaxConns: s.cfg.files().redis, CountKeys: s.countForRedis,
		Client: store, MaxAtOnce: s.cfg.Tuning.RedisAtOnce,
	})
	if err == nil {
		s.registry.MustRegister(clientMemory("redis", s.redis.HeldBytes))
		s.log.Info("serving Redis clients", "address", s.redis.Addr())
	}
	return err
}

// countForRedis returns the key counts for INFO, unless they would be too low.
func (s *Server) countForRedis(ctx context.Context) (redis.KeyCount, error) {
	totals, err := s.KeyTotals(ctx)
	if err == nil {
		err = totals.Err()
	}
	return redis.KeyCount{Keys: totals.Keys, Expiring: totals.Expiring}, err
}

// redisTLS explains to a rejected Redis client how to connect, with the option names of redis-cli.
const redisTLS = "connect with TLS and ca.crt, and with a token or the tls.crt and tls.key of a user " +
	"(redis-cli: --tls --cacert, and --askpass or --cert and --key)"

// admitRedisClient performs the TLS handshake of a Redis connection, and authenticates the client
// if it presents a certificate.
func (s *Server) admitRedisClient(raw net.Conn) (net.Conn, redis.Access, error) {
	conn, encrypted, err := secure.DetectTLS(raw)
	switch {
	case err != nil:
		return nil, redis.Access{}, err
	case !encrypted && s.secure.Optional:
		return conn, redis.Access{Trusted: true}, nil
	}
	credentials := auth.Credentials{Plaintext: !encrypted}
	if encrypted {
		conn, credentials.Certificate, err = s.secure.Credentials.ServerHandshake(conn)
		if err != nil || credentials.Certificate.NoCertificate { // without a certificate it must send AUTH
			return conn, redis.Access{}, err
		}
	}
	who, err := s.guard.AuthenticateDataClient(credentials, raw.RemoteAddr().String())
	if err != nil {
		return conn, redis.Access{}, errors.New(redisDenial(err))
	}
	return conn, redis.Access{Principal: who}, nil
}

// redisDenial returns the reply to a Redis client whose connection was denied.
func redisDenial(err error) string {
	switch auth.ReasonOf(err) {
	case auth.NoTLS:
		return "NOAUTH this cluster needs certificates: " + redisTLS
	case auth.NoPermission:
		return "NOPERM " + err.Error()
	default:
		return "NOAUTH " + err.Error() + "; " + redisTLS
	}
}

// RedisAddr returns the address for Redis clients, or "" if there is none.
func (s *Server) RedisAddr() string {
	if s.redis == nil {
		return ""
	}
	return s.redis.Addr()
}

// endRedis disconnects the Redis clients. Unless crash is set, it first replies to all their
// commands.
func (s *Server) endRedis(crash bool) {
	switch {
	case s.redis == nil:
	case crash:
		s.redis.Kill()
	default:
		s.redis.Stop()
	}
}

// closeRedisListener closes the port if nothing served it.
func (s *Server) closeRedisListener() {
	if s.redisListener != nil && s.redis == nil {
		if err := s.redisListener.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
			s.log.Warn("cannot close the port for Redis clients", "error", err)
		}
	}
}
