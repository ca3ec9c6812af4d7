package keys

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyops"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/shell"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/textfile"
	"github.com/holdfastdb/holdfast/internal/bounded"
	"github.com/holdfastdb/holdfast/kv/client"
)

func (s *commands) txnCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "txn OPERATION [OPERATION ...]",
		Short: "Execute several operations atomically, if conditions hold",
		Long: "Execute operations on any keys atomically. Each operation is one argument or, with -, one line of standard\n" +
			"input:\n\n" +
			"  put KEY VALUE        get KEY        delete KEY        incr KEY [DELTA]\n" +
			"  if KEY = VALUE       if KEY version N                 if KEY absent\n\n" +
			"If a condition does not hold, nothing is written, and the command exits with 7. Conditions are evaluated against\n" +
			"the state before the transaction. Quote keys and values that contain spaces, as in `holdfast shell`.\n\n" +
			"A put or incr may end with its own --ttl TTL or --keep-ttl, which takes precedence over the flags.",
		Example: "  holdfast txn 'if stock = 3' 'put stock 2' 'put order:7 john'\n" +
			"  holdfast txn 'incr account:john -50' 'incr account:jane 50'\n" +
			"  holdfast txn 'put greeting \"hello world\"' 'get user1'\n" +
			"  holdfast txn - < operations.txt",
		Args: exit.Args(1, -1),
	}
	conn := connect.Flags(c, s.endpoints)
	expiry := keyops.ExpiryFlags(c, "the keys of put and incr")
	c.RunE = func(c *cobra.Command, args []string) error {
		if *s.format == style.Raw {
			return exit.Usagef("use -o json", "-o raw prints one value, and a transaction has several")
		}
		lines := slices.Values(args)
		if len(args) == 1 && args[0] == "-" {
			text, err := bounded.ReadAll(textfile.Decode(s.streams.In, 4<<10), maxRead)
			if err != nil {
				return exit.With(exit.Denied, fmt.Errorf("cannot read the transaction from standard input: %w", err), "use `holdfast import` to write many keys")
			}
			lines = strings.SplitSeq(string(text), "\n")
		}
		items, err := transaction(lines, *expiry)
		if err != nil {
			return err
		}
		return conn.WithClient(c.Context(), func(cl *client.Client) error {
			res, err := cl.Batch(c.Context(), items)
			if err := outcome.BatchError(&res, err); err != nil {
				return conn.ExplainWrite(err, "execute the transaction")
			}
			return s.printTxn(keyops.NewTxn(items, &res))
		})
	}
	return c
}

// operations is the grammar of a transaction. read parses the arguments after the key.
var operations = []struct {
	names    []string
	usage    string
	min, max int
	read     func(it *client.Item, args []string) error
}{
	{[]string{"put", "set"}, "put KEY VALUE " + shell.ExpiryUsage, 2, 2, func(it *client.Item, args []string) error {
		it.Kind, it.Value = client.KindPut, []byte(args[0])
		return nil
	}},
	{[]string{"get"}, "get KEY", 1, 1, func(it *client.Item, _ []string) error {
		it.Kind = client.KindGet
		return nil
	}},
	{[]string{"delete", "erase", "del"}, "delete KEY", 1, 1, func(it *client.Item, _ []string) error {
		it.Kind = client.KindDelete
		return nil
	}},
	{[]string{"incr"}, "incr KEY [DELTA] " + shell.ExpiryUsage, 1, 2, func(it *client.Item, args []string) (err error) {
		it.Kind = client.KindIncrement
		it.Delta, err = keyops.ParseDelta(args)
		return err
	}},
	{[]string{"if"}, "if KEY = VALUE, if KEY version N, or if KEY absent", 2, 3, requirement},
}

// requirement parses the condition of an `if`.
func requirement(it *client.Item, args []string) error {
	switch what := strings.ToLower(args[0]); {
	case what == "absent" && len(args) == 1:
		it.Kind = client.KindRequireAbsent
	case (what == "=" || what == "value") && len(args) == 2:
		it.Kind, it.ExpectValue = client.KindRequireValue, []byte(args[1])
	case what == "version" && len(args) == 2:
		n, err := strconv.ParseUint(args[1], 10, 64)
		if err != nil || n == 0 {
			return exit.Usagef("put and get -o json print versions", "%q is not a version: versions are positive integers", args[1])
		}
		it.Kind, it.ExpectVersion = client.KindRequireVersion, n
	default:
		return exit.Usagef("example: if stock = 3", "the condition must be = VALUE, version N or absent")
	}
	return nil
}

// maxOperations bounds the memory for a script. The limit of the cluster is much lower.
const maxOperations = 10_000

// transaction parses the operations. Lines may be empty or comments.
func transaction(lines iter.Seq[string], fallback keyops.Expiry) ([]client.Item, error) {
	var items []client.Item
	for line := range lines {
		words, err := shell.Words(line)
		if err != nil {
			return nil, exit.Usagef("quote arguments that contain spaces", "%.80s: %w", line, err)
		}
		if len(words) == 0 {
			continue
		}
		it, expiry, err := operation(words[0], words[1:], fallback)
		if err != nil {
			return nil, err
		}
		if items = expiry.Append(items, it); len(items) > maxOperations {
			return nil, exit.With(exit.Denied, fmt.Errorf("the transaction has more than %d operations (nothing was written)", maxOperations),
				"split the transaction, or use `holdfast import` to write many keys")
		}
	}
	if len(items) == 0 {
		return nil, exit.Usagef("`holdfast txn --help` has examples", "the transaction is empty")
	}
	return items, nil
}

func operation(name string, args []string, fallback keyops.Expiry) (it client.Item, expiry keyops.Expiry, err error) {
	for _, o := range operations {
		if !slices.Contains(o.names, strings.ToLower(name)) {
			continue
		}
		if strings.HasSuffix(o.usage, shell.ExpiryUsage) {
			if args, expiry, err = shell.CutExpiry(args, o.min, fallback); err != nil {
				return it, expiry, err
			}
		}
		if err := exit.CheckCount(name, o.min, o.max, len(args)); err != nil {
			return it, expiry, exit.Usagef("usage: "+o.usage+"; the whole operation is one argument, in quotes", "%w", err)
		}
		it.Key = []byte(args[0])
		err = errors.Join(checkKey(args[0]), o.read(&it, args[1:]))
		return it, expiry, err
	}
	return it, expiry, exit.Usagef("operations are put, get, delete, incr and if; each is one argument: holdfast txn 'put KEY VALUE' 'get KEY'",
		"unknown operation %.40q", name)
}

func (s *commands) printTxn(txn *keyops.Txn) error {
	if *s.format == style.JSON {
		if err := style.PrintJSON(s.streams.Out, txn.JSON()); err != nil {
			return err
		}
	}
	if !txn.Applied {
		return exit.With(exit.ConditionFailed, errors.New("condition not met, nothing was written: "+txn.Unmet()), "re-read the keys and retry")
	}
	if *s.format == style.JSON {
		return nil
	}
	lines, missing := txn.Lines(s.streams.OutTerminal)
	for _, line := range lines {
		if _, err := fmt.Fprintln(s.streams.Out, line); err != nil {
			return err
		}
	}
	if len(missing) > 0 {
		s.streams.Talk("value not found: %s", strings.Join(missing, ", "))
	}
	return nil
}
