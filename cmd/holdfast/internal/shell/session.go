package shell

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/keyops"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/suggest"
	"github.com/holdfastdb/holdfast/kv/client"
)

// maxLine bounds a line: a key and a value of the largest size, with every byte escaped.
const maxLine = 8 << 20

// Session is one run of the shell.
type Session struct {
	Streams *style.Streams
	Client  *client.Client
	Format  style.Format
	// Cluster has the options with which Client was dialed. Its Timeout bounds each command, unless
	// it is 0.
	Cluster connect.Options
	// Timing shows how long each command took, and which node answered.
	Timing bool
	// Expiry applies to the writes that have no option for their TTL.
	Expiry keyops.Expiry
	// Extra are commands in addition to the built-in ones.
	Extra []Command

	commands []Command
	keys     []string      // recent ones, for completion
	txn      *txn          // between BEGIN and COMMIT
	expiry   keyops.Expiry // of the current command
	// answeredBy is the node that has served the current command, or 0 if that was not one node.
	answeredBy uint64
	over       bool
	first      error // the first failure
}

// Run reads and executes commands until the input ends or the user leaves.
func (s *Session) Run(ctx context.Context) error {
	s.commands = append(builtin(), s.Extra...)
	if s.Streams.Interactive {
		s.Timing = true
		defer s.abandon()
		return s.interactive(ctx)
	}
	return s.script(ctx)
}

// script takes commands from a pipe or a file.
func (s *Session) script(ctx context.Context) error {
	lines := make(chan string)
	failed := make(chan error, 1)
	go readLines(ctx, s.Streams.In, lines, failed)
	for !s.over {
		select {
		case <-ctx.Done():
			return s.end()
		case line, ok := <-lines:
			if !ok {
				if err := <-failed; errors.Is(err, bufio.ErrTooLong) {
					return fmt.Errorf("cannot read the commands: a line is longer than %d MiB", maxLine>>20)
				} else if err != nil {
					return fmt.Errorf("cannot read the commands: %w", err)
				}
				return s.end()
			}
			s.Execute(ctx, line)
			if err := s.Streams.Lost(); err != nil {
				return err // nobody would see the results of the remaining commands
			}
		}
	}
	return s.end()
}

// readLines sends the lines of a stream. It ends with the stream or, at the next line, with ctx.
func readLines(ctx context.Context, in io.Reader, lines chan<- string, failed chan<- error) {
	defer close(lines)
	scan := bufio.NewScanner(in)
	scan.Buffer(make([]byte, 0, 64<<10), maxLine)
	for scan.Scan() {
		select {
		case lines <- scan.Text():
		case <-ctx.Done():
			failed <- nil
			return
		}
	}
	failed <- scan.Err()
}

// end returns the error with which the shell exits (SHELL-2). Its message was already printed.
func (s *Session) end() error {
	s.abandon()
	if s.first == nil {
		return nil
	}
	return exit.Quietly(exit.Code(s.first))
}

// Execute runs one line and prints its result or its error.
func (s *Session) Execute(ctx context.Context, line string) {
	begin := time.Now()
	s.answeredBy = 0
	ran, err := s.execute(ctx, line)
	if err != nil {
		if s.txn != nil {
			s.txn.failed = true
		}
		if s.first == nil {
			s.first = err
		}
		s.printError(err)
	}
	if ran && s.Timing {
		note := style.Duration(time.Since(begin))
		if s.answeredBy != 0 {
			note += fmt.Sprint(", node ", s.answeredBy)
		}
		s.Streams.Talk("%s", s.Streams.ErrPaint().Dim("("+note+")"))
	}
}

// printError prints an error: to the error stream, or, in JSON, in place of the result.
func (s *Session) printError(err error) {
	if s.Format != style.JSON {
		s.Streams.Talk("%s", s.Streams.ErrPaint().Bad(exit.Text(err)))
		return
	}
	// A string and a number can always be encoded.
	_ = s.Print("", struct {
		Error string `json:"error"`
		Code  int    `json:"exit_code"`
	}{exit.Text(err), exit.Code(err)})
}

// execute reports whether a command was run.
func (s *Session) execute(ctx context.Context, line string) (bool, error) {
	words, err := Words(line)
	if err != nil {
		return false, exit.Usagef("quote arguments that contain spaces", "syntax error: %w", err)
	}
	if len(words) == 0 {
		return false, nil
	}
	c, args := s.find(words[0]), words[1:]
	if c == nil {
		return false, s.unknown(words[0])
	}
	if c.Writes {
		if args, s.expiry, err = CutExpiry(args, c.least(args), s.Expiry); err != nil {
			return false, err
		}
	}
	if err := exit.CheckCount(c.Name, c.Min, c.Max, len(args)); err != nil {
		next := "usage: " + c.usage()
		if len(args) > c.Max && c.Max > 1 {
			next += "; quote arguments that contain spaces, e.g. PUT greeting 'hello world'"
		}
		return false, exit.Usagef(next, "%w", err)
	}
	if c.Keys && len(args) > 0 && c.Min > 0 {
		s.remember(args[0])
	}
	if s.Cluster.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, max(s.Cluster.Timeout, c.Least))
		defer cancel()
	}
	if s.txn != nil && c.InTxn != nil {
		return true, c.InTxn(ctx, s, args)
	}
	return true, c.Run(ctx, s, args)
}

func (s *Session) find(name string) *Command {
	for i := range s.commands {
		if s.commands[i].named(name) {
			return &s.commands[i]
		}
	}
	return nil
}

func (s *Session) unknown(name string) error {
	name = name[:min(len(name), 100)] // A wrong file may be one huge word.
	var names []string
	for _, c := range s.commands {
		names = append(append(names, c.Name), c.Aliases...)
	}
	next := "HELP shows the commands"
	if near := suggest.Nearest(strings.ToUpper(name), names); near != "" {
		next = "did you mean " + near + "? " + next
	}
	return exit.With(exit.Usage, errors.New("unknown command "+style.Bytes([]byte(name))), next)
}

// remember keeps a key for completion.
func (s *Session) remember(key string) {
	const most = 1000
	if slices.Contains(s.keys, key) {
		return
	}
	if len(s.keys) == most {
		s.keys = s.keys[1:]
	}
	s.keys = append(s.keys, key)
}
