package keyops

import (
	"context"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
)

// Expiry says when a key expires after a write. With the zero value it never does.
type Expiry struct {
	// TTL replaces the key's TTL or lease, unless it is 0.
	TTL time.Duration
	// Keep preserves the key's TTL or lease.
	Keep bool
}

// ExpiryFlags adds --ttl and --keep-ttl to a command that already has its connection flags, and
// validates them before the command runs. keys says in the help which keys they apply to.
func ExpiryFlags(c *cobra.Command, keys string) *Expiry {
	e, flags, check := &Expiry{}, c.Flags(), c.PreRunE
	flags.DurationVar(&e.TTL, "ttl", 0, "make "+keys+" expire after this time, such as 30s (default: no expiry)")
	flags.BoolVar(&e.Keep, "keep-ttl", false, "keep the TTL or lease of "+keys+", which a write otherwise removes")
	config.Argument(flags, "ttl", "keep-ttl")
	c.PreRunE = func(c *cobra.Command, args []string) error {
		if flags.Changed("ttl") {
			if e.Keep {
				return exit.Usagef("use only one of them", "--ttl and --keep-ttl contradict each other")
			}
			if err := checkTTL(e.TTL); err != nil {
				return err
			}
		}
		return check(c, args)
	}
	return e
}

// Append appends an item to a batch, with the expiry if it stores a value. An increment has no TTL
// of its own, so a second item sets that.
func (e Expiry) Append(batch []client.Item, it client.Item) []client.Item {
	switch it.Kind {
	case client.KindPut, client.KindCASVersion, client.KindCASValue, client.KindPutIfAbsent:
		it.TTL, it.KeepTTL = e.TTL, e.Keep
	case client.KindIncrement:
		it.KeepTTL = e.Keep
		if e.TTL > 0 {
			return append(batch, it, client.Item{Kind: client.KindExpire, Key: it.Key, TTL: e.TTL})
		}
	}
	return append(batch, it)
}

// Increment adds delta to the integer under a key.
func Increment(ctx context.Context, cl *client.Client, conn *connect.Options, key []byte, delta int64, e Expiry) (IncrementJSON, error) {
	res, err := cl.Batch(ctx, e.Append(nil, client.Item{Kind: client.KindIncrement, Key: key, Delta: delta}))
	if err := outcome.BatchError(&res, err); err != nil {
		return IncrementJSON{}, conn.ExplainWrite(err, "increment "+style.Bytes(key))
	}
	sum, err := strconv.ParseInt(string(res.Items[0].Value), 10, 64)
	return IncrementJSON{Key: key, Value: sum, Version: res.Items[0].Version}, err
}

// ParseDelta parses the optional DELTA argument of an increment, which defaults to 1.
func ParseDelta(args []string) (int64, error) {
	if len(args) == 0 {
		return 1, nil
	}
	n, err := strconv.ParseInt(args[0], 10, 64)
	if err != nil {
		return 0, exit.Usagef("example: incr visits 5", "DELTA must be a 64-bit integer, got %q", args[0])
	}
	return n, nil
}
