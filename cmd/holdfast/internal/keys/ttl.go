package keys

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyops"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
)

func (s *commands) ttlCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "ttl KEY",
		Short: "Show the remaining TTL of a key",
		Long: "Print the time until a key expires; exits with 3 if the key does not exist. For a key that belongs to a lease,\n" +
			"this is the remaining TTL of the lease. -o raw prints milliseconds, or 0 if the key does not expire.",
		Example: "  holdfast ttl session7\n" +
			"  holdfast ttl session7 -o raw",
		Args: exit.Args(1, 1),
	}
	conn := connect.Flags(c, s.endpoints)
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := checkKey(args[0]); err != nil {
			return err
		}
		return conn.WithClient(c.Context(), func(cl *client.Client) error {
			ttl, err := keyops.ReadTTL(c.Context(), cl, conn, []byte(args[0]))
			if err != nil {
				return err
			}
			return s.printIfFound(ttl.Key, ttl.Found, ttl.Text(), ttl.Milliseconds, ttl)
		})
	}
	return c
}

func (s *commands) expireCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "expire KEY TTL",
		Short: "Set the TTL of a key",
		Long: "Make a key expire after TTL, such as 30s or 24h; exits with 3 if the key does not exist. The TTL replaces the\n" +
			"key's previous TTL or lease. The key keeps its value and gets a new version.",
		Example: "  holdfast expire session7 30m",
		Args:    exit.Args(2, 2),
	}
	conn := connect.Flags(c, s.endpoints)
	c.RunE = func(c *cobra.Command, args []string) error {
		ttl, err := keyops.ParseTTL(args[1])
		if err != nil {
			return err
		}
		return s.setTTL(c.Context(), conn, args[0], ttl)
	}
	return c
}

func (s *commands) persistCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "persist KEY",
		Short: "Remove the TTL of a key",
		Long: "Remove the TTL or lease of a key, so that the key never expires; exits with 3 if the key does not exist. The key\n" +
			"keeps its value and gets a new version. A key without a TTL is not changed, which is not an error.",
		Example: "  holdfast persist session7",
		Args:    exit.Args(1, 1),
	}
	conn := connect.Flags(c, s.endpoints)
	c.RunE = func(c *cobra.Command, args []string) error { return s.setTTL(c.Context(), conn, args[0], 0) }
	return c
}

func (s *commands) setTTL(ctx context.Context, conn *connect.Options, key string, ttl time.Duration) error {
	if err := checkKey(key); err != nil {
		return err
	}
	return conn.WithClient(ctx, func(cl *client.Client) error {
		change, err := keyops.SetTTL(ctx, cl, conn, []byte(key), ttl)
		if err != nil {
			return err
		}
		return s.printIfFound(change.Key, change.Found, change.Text(), change.Version, change)
	})
}

// printIfFound prints the result of a command that needs its key to exist. A missing key is an
// error, and has a result only in JSON.
func (s *commands) printIfFound(key []byte, found bool, text string, raw, object any) (err error) {
	if found || *s.format == style.JSON {
		err = s.streams.Result(*s.format, text, raw, object)
	}
	if err == nil && !found {
		err = s.notFound(key)
	}
	return err
}
