package keys

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyops"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
)

func (s *commands) casCommand() *cobra.Command {
	var version uint64
	var value string
	var absent, literal bool
	c := &cobra.Command{
		Use:   "cas KEY NEW {--expect-version N | --expect-value V | --expect-absent}",
		Short: "Store a value only if a condition holds (compare-and-set)",
		Long: "Store NEW if the key has version N, has value V, or does not exist. Otherwise nothing is written, the key's\n" +
			"current version and value are printed, and the command exits with 7.\n\n" + valueHelp,
		Example: "  holdfast cas user1 jane --expect-value john\n" +
			"  holdfast cas lock me --expect-absent --ttl 30s",
		Args: exit.Args(2, 2),
	}
	conn := connect.Flags(c, s.endpoints)
	c.Flags().Uint64Var(&version, "expect-version", 0, "expected version, as printed by put or get -o json")
	c.Flags().StringVar(&value, "expect-value", "", "expected value")
	c.Flags().BoolVar(&absent, "expect-absent", false, "expect that the key does not exist")
	c.Flags().BoolVar(&literal, "literal", false, "use NEW as given, even - and @FILE")
	config.Argument(c.Flags(), "expect-version", "expect-value", "expect-absent", "literal")
	expiry := keyops.ExpiryFlags(c, "the key")
	c.RunE = func(c *cobra.Command, args []string) error {
		op, err := conditionalPut(c, version, value, absent)
		if err := errors.Join(err, checkKey(args[0])); err != nil {
			return err
		}
		op.Key, op.TTL, op.KeepTTL = []byte(args[0]), expiry.TTL, expiry.Keep
		if op.Value, err = s.value(args[1], literal); err != nil {
			return err
		}
		return conn.WithClient(c.Context(), func(cl *client.Client) error {
			res, err := cl.Do(c.Context(), op)
			if err != nil {
				return conn.ExplainWrite(err, "compare-and-set "+style.Bytes(op.Key))
			}
			return s.printSwap(op.Key, &res)
		})
	}
	return c
}

// conditionalPut returns the operation that the --expect flags select, without key and value.
func conditionalPut(c *cobra.Command, version uint64, value string, absent bool) (op client.Op, err error) {
	given := 0
	for _, name := range []string{"expect-version", "expect-value", "expect-absent"} {
		if c.Flags().Changed(name) {
			given++
		}
	}
	switch {
	case given != 1 || c.Flags().Changed("expect-absent") && !absent:
		return op, exit.Usagef("`holdfast cas --help` has examples", "exactly one of --expect-version, --expect-value or --expect-absent is required")
	case c.Flags().Changed("expect-version") && version == 0:
		return op, exit.Usagef("use --expect-absent for a key that does not exist", "--expect-version must be at least 1")
	case absent:
		return client.Op{Kind: client.KindPutIfAbsent}, nil
	case version != 0:
		return client.Op{Kind: client.KindCASVersion, ExpectVersion: version}, nil
	}
	return client.Op{Kind: client.KindCASValue, ExpectValue: []byte(value)}, nil
}

func (s *commands) printSwap(key []byte, res *client.Result) error {
	if !res.ConditionFailed {
		return s.streams.Result(*s.format, fmt.Sprintf("OK (version %d)", res.Version), res.Version, keyops.NewSwapJSON(key, res))
	}
	if *s.format == style.JSON {
		if err := style.PrintJSON(s.streams.Out, keyops.NewSwapJSON(key, res)); err != nil {
			return err
		}
	}
	return exit.With(exit.ConditionFailed, fmt.Errorf("condition not met: %s %s", style.Bytes(key), keyops.ActualState(&res.ItemResult)),
		"re-read the key and retry with its current version")
}
