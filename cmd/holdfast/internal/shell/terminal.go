package shell

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/peterh/liner"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/osio"
)

// interactive is the shell on a terminal, with editing, history and completion.
func (s *Session) interactive(ctx context.Context) error {
	line := liner.NewLiner()
	defer line.Close()
	line.SetCtrlCAborts(true)
	line.SetTabCompletionStyle(liner.TabPrints)
	line.SetCompleter(s.complete)
	history := s.historyFile()
	s.loadHistory(line, history)
	defer s.saveHistory(line, history)
	signals := interactiveOf(ctx)
	defer signals.set(false, nil)

	for !s.over && ctx.Err() == nil {
		prompt := "holdfast> "
		if s.txn != nil {
			prompt = "holdfast*> "
		}
		// Reading from a terminal cannot be canceled.
		text, err := exit.Interruptible(ctx, func() (string, error) { return line.Prompt(prompt) })
		switch {
		case errors.Is(err, liner.ErrPromptAborted):
			s.Streams.Talk("EXIT or Ctrl-D exits; Ctrl-C cancels a running command")
			continue
		case ctx.Err() != nil, errors.Is(err, io.EOF):
			s.Streams.Talk("")
			return nil
		case err != nil:
			return exit.With(exit.Failure, err, "if the terminal does not support this, use a pipe")
		}
		if strings.TrimSpace(text) != "" {
			line.AppendHistory(text)
		}
		signals.during(ctx, func(ctx context.Context) { s.Execute(ctx, text) })
	}
	return nil
}

// complete completes commands and keys.
func (s *Session) complete(line string) []string {
	command, key, hasKey := strings.Cut(line, " ")
	var out []string
	if !hasKey {
		for _, c := range s.commands {
			for _, name := range append([]string{c.Name}, c.Aliases...) {
				if !c.Hidden && strings.HasPrefix(name, strings.ToUpper(command)) {
					out = append(out, sameCase(command, name)+" ")
				}
			}
		}
		return out
	}
	if c := s.find(command); c == nil || !c.Keys {
		return nil
	}
	for _, k := range s.keys {
		if strings.HasPrefix(k, key) && !strings.ContainsAny(k, " \t'\"#") {
			out = append(out, command+" "+k+" ")
		}
	}
	return out
}

// sameCase returns a name in lower case if the user types so.
func sameCase(typed, name string) string {
	if typed != "" && typed == strings.ToLower(typed) {
		return strings.ToLower(name)
	}
	return name
}

// historyFile is where the history is kept, "" if there is no place for it.
func (s *Session) historyFile() string {
	state := s.Streams.Env("XDG_STATE_HOME")
	if state == "" {
		home := s.Streams.Env("HOME")
		if home == "" {
			return ""
		}
		state = filepath.Join(home, ".local", "state")
	}
	return filepath.Join(state, "holdfast", "shell_history")
}

func (s *Session) loadHistory(line *liner.State, path string) {
	f, err := os.Open(path)
	if err != nil {
		return // there is none yet
	}
	defer f.Close()
	if _, err := line.ReadHistory(f); err != nil {
		s.Streams.Talk("cannot read the command history in %s: %v", path, err)
	}
}

func (s *Session) saveHistory(line *liner.State, path string) {
	if path == "" {
		return
	}
	err := osio.MkdirAll(filepath.Dir(path), 0o700)
	if err == nil {
		err = writeHistory(line, path)
	}
	if err != nil {
		s.Streams.Talk("cannot save the command history: %v", err)
	}
}

// writeHistory replaces the file. Only the user may read it, since commands hold values.
func writeHistory(line *liner.State, path string) error {
	f, err := osio.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = line.WriteHistory(f)
	return errors.Join(err, f.Close())
}
