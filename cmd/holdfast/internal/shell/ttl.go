package shell

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyops"
	"github.com/holdfastdb/holdfast/kv/client"
)

func showTTL(ctx context.Context, s *Session, args []string) error {
	ttl, err := keyops.ReadTTL(ctx, s.Client, &s.Cluster, []byte(args[0]), client.WithFollower())
	if err != nil {
		return err
	}
	s.answeredBy = ttl.Node
	return s.printIfFound(ttl.Found, ttl.Text(), ttl)
}

func expire(ctx context.Context, s *Session, args []string) error {
	ttl, err := keyops.ParseTTL(args[1])
	if err != nil {
		return err
	}
	return s.setTTL(ctx, args[0], ttl)
}

func persist(ctx context.Context, s *Session, args []string) error { return s.setTTL(ctx, args[0], 0) }

func (s *Session) setTTL(ctx context.Context, key string, ttl time.Duration) error {
	change, err := keyops.SetTTL(ctx, s.Client, &s.Cluster, []byte(key), ttl)
	if err != nil {
		return err
	}
	return s.printIfFound(change.Found, change.Text(), change)
}

func (s *Session) printIfFound(found bool, text string, object any) error {
	if !found {
		text = "Value not found"
	}
	return s.Print(text, object)
}
