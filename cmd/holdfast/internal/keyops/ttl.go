package keyops

import (
	"context"
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvop"
)

// ParseTTL parses a positive duration, such as "30s".
func ParseTTL(arg string) (time.Duration, error) {
	ttl, err := time.ParseDuration(arg)
	if err != nil {
		return 0, exit.Usagef("examples: 500ms, 30s, 15m, 24h", "TTL must be a number with a unit (ms, s, m or h), got %.100q", arg)
	}
	return ttl, checkTTL(ttl)
}

func checkTTL(ttl time.Duration) error {
	switch {
	case ttl <= 0:
		return exit.Usagef("`persist` removes a TTL, and `delete` removes a key", "TTL must be positive, got %v", ttl)
	case ttl > kvop.MaxTTL:
		return exit.Usagef("`persist` keeps a key permanently", "TTL must be at most %.0fh, got %v", kvop.MaxTTL.Hours(), ttl)
	}
	return nil
}

// TTL is the remaining TTL of a key, in the form of the JSON output.
type TTL struct {
	Key   style.Blob `json:"key"`
	Found bool       `json:"found"`
	// Milliseconds is 0 if the key does not expire.
	Milliseconds int64  `json:"ttl_ms,omitempty"`
	Version      uint64 `json:"version,omitempty"`
	// Node has served the read.
	Node uint64 `json:"-"`
}

// Text describes the TTL of a key that exists.
func (t TTL) Text() string {
	if t.Milliseconds == 0 {
		return "No expiry"
	}
	return (time.Duration(t.Milliseconds) * time.Millisecond).String()
}

// ReadTTL returns the remaining TTL of a key.
func ReadTTL(ctx context.Context, cl *client.Client, conn *connect.Options, key []byte, opts ...client.Option) (TTL, error) {
	res, err := cl.TTL(ctx, key, opts...)
	if err != nil {
		return TTL{}, conn.Explain(err, "read the TTL of "+style.Bytes(key))
	}
	return TTL{Key: key, Found: res.Found, Milliseconds: res.TTL.Milliseconds(), Version: res.Version, Node: res.Node}, nil
}

// TTLChange is the result of setting or removing a TTL, in the form of the JSON output.
type TTLChange struct {
	Key   style.Blob `json:"key"`
	Found bool       `json:"found"`
	// Changed is false if the key does not exist, or had no TTL to remove.
	Changed bool   `json:"changed"`
	Version uint64 `json:"version,omitempty"`
}

// Text describes the change to a key that exists.
func (c TTLChange) Text() string {
	if !c.Changed {
		return "Not changed: the key has no TTL"
	}
	return fmt.Sprintf("OK (version %d)", c.Version)
}

// SetTTL sets the TTL of a key, or removes it if ttl is 0.
func SetTTL(ctx context.Context, cl *client.Client, conn *connect.Options, key []byte, ttl time.Duration) (TTLChange, error) {
	res, err := cl.Expire(ctx, key, ttl)
	if err != nil {
		return TTLChange{}, conn.ExplainWrite(err, "change the TTL of "+style.Bytes(key))
	}
	return TTLChange{Key: key, Found: res.Found, Changed: res.Applied, Version: res.Version}, nil
}
