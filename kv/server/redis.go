package server

import (
	"context"
	"errors"
	"fmt"
	"net"

	"github.com/holdfastdb/holdfast/kv/redis"
	"github.com/holdfastdb/holdfast/kv/service"
)

// CheckRedisAddress returns an error if other machines could reach the Redis port without
// authenticating. hasTLS is set if the node has a certificate: optional TLS is a deliberate step,
// in which existing clients must keep their access. insecure is set if the operator has confirmed
// that the node is meant to be insecure.
func CheckRedisAddress(address string, hasTLS, insecure bool) error {
	if address == "" {
		return nil
	}
	return checkClientAddress("Redis", address, hasTLS, insecure)
}

func checkClientAddress(protocol, address string, hasTLS, insecure bool) error {
	at, err := net.ResolveTCPAddr("tcp", address)
	switch {
	case err != nil:
		return fmt.Errorf("the address %q for %s clients is invalid: %w", address, protocol, err)
	case hasTLS || insecure || at.IP.IsLoopback():
		return nil
	}
	return fmt.Errorf("other machines could reach %s, and every %s client can read, write and delete everything", address, protocol)
}

func (s *Server) listenForRedis() (err error) {
	if s.cfg.RedisAddress == "" {
		return nil
	}
	if err := CheckRedisAddress(s.cfg.RedisAddress, s.secure != nil, s.cfg.Insecure); err != nil {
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
	cfg := redis.Config{
		Listener: s.redisListener, Service: s.service, Version: s.cfg.Version, Logger: s.log, Timeout: s.cfg.RedisTimeout,
		MaxConns: s.cfg.files().redis, CountKeys: s.countForRedis, MaxAtOnce: s.cfg.Tuning.RedisAtOnce,
		MaxHeld: s.cfg.frontEndBudget(service.DefaultMemory),
	}
	if s.secure != nil {
		cfg.Admit = redis.AdmitTLS(s.service, s.secure.Credentials, s.secure.Optional)
	}
	s.redis, err = redis.Start(cfg)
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

// RedisAddr returns the address for Redis clients, or "" if there is none.
func (s *Server) RedisAddr() string {
	if s.redis == nil {
		return ""
	}
	return s.redis.Addr()
}

// closeRedisListener closes the port if nothing served it.
func (s *Server) closeRedisListener() {
	if s.redisListener != nil && s.redis == nil {
		if err := s.redisListener.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
			s.log.Warn("cannot close the port for Redis clients", "error", err)
		}
	}
}
