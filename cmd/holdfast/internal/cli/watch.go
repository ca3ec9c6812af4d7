package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/store"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
)

type watchOptions struct {
	prefix string
	state  bool
	resume string
}

func (a *App) watchCommand() *cobra.Command {
	var o watchOptions
	c := &cobra.Command{
		Use:   "watch [KEY ...]",
		Short: "Show changes of keys as they happen",
		Long: "Show each change of the keys, or of all that begin with --prefix, until Ctrl-C: lines of put or delete, key and value.\n" +
			"The watch continues through failures of nodes. If the nodes do not know all changes any more, it says so on standard\n" +
			"error (with -o json, in a reset event) and shows the keys that exist; any others were deleted.",
		Example: "  holdfast watch --prefix user\n" +
			"  holdfast watch --prefix user -o json --resume position    # a later run resumes where this one ends",
		Args: exit.Args(0, -1),
	}
	f := addClientFlags(c)
	c.Flags().StringVar(&o.prefix, "prefix", "", "watch all keys that begin with this")
	c.Flags().BoolVar(&o.state, "state", false, "show the present keys first")
	c.Flags().StringVar(&o.resume, "resume", "", "keep the position in this file, and continue from there")
	config.Argument(c.Flags(), "prefix", "state", "resume")
	c.RunE = func(c *cobra.Command, keys []string) error {
		switch {
		case len(keys) > 0 && o.prefix != "":
			return exit.Usagef("leave out one of them", "a watch is of keys, or of a --prefix")
		case a.format == style.Raw:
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
		s, err := a.open(f)
		if err != nil {
			return err
		}
		defer s.Close()
		if err := a.watch(c.Context(), s, spec, position, f.Timeout); err != nil {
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
func (a *App) watch(ctx context.Context, s store.Store, spec client.WatchSpec, position *positionFile, timeout time.Duration) error {
	watching, cancel := context.WithCancel(ctx)
	defer cancel()
	starting := time.AfterFunc(timeout, cancel)
	defer starting.Stop()
	printer := store.NewEventPrinter(a.Streams, a.format, spec)
	for changes, err := range s.Watch(watching, spec) {
		starting.Stop()
		switch {
		case ctx.Err() != nil:
			return nil // Ctrl-C
		case watching.Err() != nil:
			late := fmt.Errorf("timed out after %v: no node replied, or a partition has no leader", timeout)
			return store.Explain(&store.Error{Ending: store.NotApplied, Err: late}, "watch")
		case spec.Token != nil && errors.Is(err, client.ErrInvalid):
			return exit.With(exit.Denied, fmt.Errorf("cannot continue from %s: %w", position.name, err),
				"watch the same keys as before, or delete that file to start again")
		case err != nil:
			return store.Explain(err, "watch")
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
