package locks

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/supervise"
)

// lockOptions are the flags that lock and elect share.
type lockOptions struct {
	ttl, wait time.Duration
	noWait    bool
	value     string
}

func (o *lockOptions) add(flags *pflag.FlagSet) {
	flags.DurationVar(&o.ttl, "ttl", 10*time.Second, "time after which the lock of a dead holder is released, at least 1s")
	flags.DurationVar(&o.wait, "wait", 0, "give up after this time (0 = never)")
	flags.BoolVarP(&o.noWait, "no-wait", "n", false, "exit with 7 instead of waiting if another process holds the lock")
	config.Argument(flags, "ttl", "wait", "no-wait")
}

func (o *lockOptions) check(name string) error {
	switch {
	case name == "":
		return exit.Usagef("if the name comes from a shell variable, check that the variable is set", "NAME must not be empty")
	case o.ttl < time.Second || o.wait < 0:
		return exit.Usagef("example: --ttl 10s --wait 1m", "--ttl must be at least 1s, and --wait must not be negative")
	case o.noWait && o.wait > 0:
		return exit.Usagef("use only one of the two flags", "--no-wait contradicts --wait")
	}
	return nil
}

// notice is how long before the lease can expire the command gets SIGTERM.
func (o *lockOptions) notice() time.Duration { return o.ttl / 5 }

func (s *commands) lockCommand() *cobra.Command {
	var o lockOptions
	var grace time.Duration
	c := &cobra.Command{
		Use:   "lock NAME -- COMMAND [ARGUMENT ...]",
		Short: "Run a command while holding a lock",
		Long: "Wait for a lock, run the command, and release the lock. The command gets its fencing token, a number that increases\n" +
			"with each holder, in HOLDFAST_LOCK_TOKEN. The exit code is the command's, or 1 if the lock was lost.\n\n" +
			"If this process is signaled or killed, or if the lock is lost or cannot be renewed, the command and all\n" +
			"processes that it started are stopped: first with SIGTERM or the signal that was received, then with SIGKILL, at\n" +
			"the latest before the lock can expire. Background processes keep running if the command exits with 0 by itself.",
		Example: "  holdfast lock nightly -- ./backup.sh\n" +
			"  holdfast lock deploy --wait 5m -- make deploy\n" +
			"  holdfast lock cleanup --no-wait -- ./cleanup.sh",
		Args: exit.Args(2, -1),
	}
	conn := connect.Flags(c, s.endpoints)
	o.add(c.Flags())
	c.Flags().DurationVar(&grace, "kill-after", 10*time.Second, "how long a command that is being stopped may take before it gets SIGKILL")
	config.Argument(c.Flags(), "kill-after")
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := o.check(args[0]); err != nil {
			return err
		}
		if grace < 0 {
			return exit.Usagef("example: --kill-after 30s", "--kill-after must not be negative")
		}
		var result supervise.Result
		err := s.holding(c.Context(), conn, args[0], &o, func(h *holder) (err error) {
			result, err = h.run(args[1:], grace)
			return err
		})
		if result.Interrupted {
			supervise.Reraise()
		}
		return err
	}
	return c
}

// run runs a command under the lock.
func (h *holder) run(args []string, grace time.Duration) (supervise.Result, error) {
	result, err := supervise.Run(supervise.Command{
		Args: args, Env: append(os.Environ(), fmt.Sprintf("%s=%d", config.LockTokenVariable, h.lock.Token())),
		Deadline: h.lock.ValidUntil, Notice: h.options.notice(), Grace: grace, Lost: h.lock.Lost(), Signals: h.signals,
	})
	switch {
	case err != nil:
		err = fmt.Errorf("run %s: %w", args[0], err)
	case result.Expired:
		err = h.lost("the command was stopped and may not have finished; another process may hold the lock now")
	case result.StartError != "":
		err = exit.With(result.Code, errors.New("cannot run "+args[0]+": "+result.StartError), "")
	case result.Code != 0:
		err = exit.Quietly(result.Code)
	}
	return result, err
}

func (s *commands) electCommand() *cobra.Command {
	var o lockOptions
	show := false
	c := &cobra.Command{
		Use:   "elect NAME",
		Short: "Take part in a leader election",
		Long: "Wait until this candidate is elected, print its fencing token, and stay the leader until Ctrl-C. If the leadership\n" +
			"is lost, the command fails. --show prints the current leader.",
		Example: "  holdfast elect scheduler --value host7\n" +
			"  holdfast elect scheduler --show",
		Args: exit.Args(1, 1),
	}
	conn := connect.Flags(c, s.endpoints)
	o.add(c.Flags())
	c.Flags().StringVar(&o.value, "value", "", "value that --show prints while this candidate is the leader (default: the host name)")
	c.Flags().BoolVar(&show, "show", false, "print the current leader and exit")
	config.Argument(c.Flags(), "value", "show")
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := o.check(args[0]); err != nil {
			return err
		}
		if show {
			return s.showHolder(c.Context(), conn, args[0])
		}
		return s.holding(c.Context(), conn, args[0], &o, func(h *holder) error {
			l := h.lock
			if err := s.streams.Result(*s.format, fmt.Sprintf("elected (token %d)", l.Token()), l.Token(), holderJSON{Found: true, Value: style.Blob(o.value), Token: l.Token()}); err != nil {
				return err
			}
			select {
			case <-l.Lost():
				return h.lost("another candidate may have been elected already")
			case <-h.signals:
			case <-c.Context().Done():
			}
			return nil
		})
	}
	return c
}

// holderJSON is the JSON output for the holder of a lock.
type holderJSON struct {
	Found bool       `json:"found"`
	Value style.Blob `json:"value"`
	Token uint64     `json:"token,omitempty"`
}

func (s *commands) showHolder(ctx context.Context, conn *connect.Options, name string) error {
	cl, err := conn.Dial(ctx)
	if err != nil {
		return err
	}
	defer cl.Close()
	value, token, err := cl.Holder(ctx, name)
	if err != nil {
		return conn.Explain(err, "find the holder of "+style.Bytes([]byte(name)))
	}
	if token == 0 && *s.format != style.JSON {
		return exit.With(exit.NotFound, fmt.Errorf("nobody holds %s", style.Bytes([]byte(name))), "")
	}
	return s.streams.Result(*s.format, fmt.Sprintf("%s (token %d)", style.Bytes(value), token), string(value), holderJSON{token != 0, value, token})
}
