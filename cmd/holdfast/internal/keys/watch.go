package keys

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyops"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
)

type watchOptions struct {
	prefix string
	state  bool
	resume string
}

func (s *commands) watchCommand() *cobra.Command {
	var o watchOptions
	c := &cobra.Command{
		Use:   "watch [KEY ...]",
		Short: "Show changes to keys as they happen",
		Long: "Print each change to the given keys, or to all keys with --prefix, until Ctrl-C. Each line has put or delete, the key\n" +
			"and the value. The watch survives node failures. If the nodes no longer have all changes, it says so on standard\n" +
			"error (with -o json, in a reset event) and prints the keys that currently exist; all other keys were deleted." + keyops.WithoutKeyspaces,
		Example: "  holdfast watch --prefix user\n" +
			"  holdfast watch --prefix user -o json --resume position    # a later run resumes where this one ends",
		Args: exit.Args(0, -1),
	}
	conn := connect.Flags(c, s.endpoints)
	c.Flags().StringVar(&o.prefix, "prefix", "", "watch all keys with this prefix")
	c.Flags().BoolVar(&o.state, "state", false, "print the current keys first")
	c.Flags().StringVar(&o.resume, "resume", "", "save the position in this file, and resume from it")
	config.Argument(c.Flags(), "prefix", "state", "resume")
	c.RunE = func(c *cobra.Command, keys []string) error {
		switch {
		case len(keys) > 0 && o.prefix != "":
			return exit.Usagef("leave out one of them", "a watch is of keys, or of a --prefix")
		case *s.format == style.Raw:
			return exit.Usagef("use -o json", "-o raw prints one value")
		}
		spec := client.WatchSpec{Prefix: []byte(o.prefix), State: o.state, Progress: true}
		for _, key := range keys {
			if err := checkKey(key); err != nil {
				return err
			}
			spec.Keys = append(spec.Keys, []byte(key))
		}
		position, err := openPosition(o.resume)
		if err != nil {
			return err
		}
		spec.Token = position.token
		cl, err := conn.Dial(c.Context())
		if err != nil {
			return err
		}
		defer cl.Close()
		if err := s.watch(c.Context(), cl, spec, position, conn); err != nil {
			return err
		}
		if position.token == nil { // interrupted before the watch had begun
			return position.save(core.ResetToken(spec))
		}
		return nil
	}
	return c
}

// watch prints events until the context ends. The watch must begin within the timeout; after that
// it waits through any outage.
func (s *commands) watch(ctx context.Context, cl *client.Client, spec client.WatchSpec, position *positionFile, conn *connect.Options) error {
	watching, cancel := context.WithCancel(ctx)
	defer cancel()
	starting := time.AfterFunc(conn.Timeout, cancel)
	defer starting.Stop()
	printer := keyops.NewEventPrinter(s.streams, *s.format, spec)
	for changes, err := range cl.Watch(watching, spec) {
		starting.Stop()
		switch {
		case ctx.Err() != nil:
			return nil // Ctrl-C
		case watching.Err() != nil:
			late := fmt.Errorf("timed out after %v: no node replied, or a partition has no leader", conn.Timeout)
			return outcome.Explain(&outcome.Error{Kind: outcome.NotApplied, Err: late}, "watch")
		case spec.Token != nil && errors.Is(err, client.ErrInvalid):
			return exit.With(exit.Denied, fmt.Errorf("cannot continue from %s: %w", position.name, conn.Classify(err)),
				"watch the same keys as before, or delete that file to start again")
		case err != nil:
			return conn.Explain(err, "watch")
		}
		if err := printer.Print(changes.Events); err != nil {
			return err
		}
		if err := position.save(changes.Token); err != nil {
			return err
		}
	}
	return nil
}
