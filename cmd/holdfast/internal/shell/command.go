package shell

import (
	"context"
	"slices"
	"strings"
	"time"
)

// Command is a command of the shell.
type Command struct {
	// Name in capitals, and other names; they are matched without regard to case.
	Name    string
	Aliases []string
	// Usage shows the arguments, such as "KEY VALUE".
	Usage string
	// Help is one line.
	Help string
	// Hidden keeps the command out of HELP. Such a command only explains why it is unavailable.
	Hidden bool
	// Min and Max bound the number of arguments; Max -1 is no bound.
	Min, Max int
	// Least is the command's timeout if that is longer than the session's.
	Least time.Duration
	// Keys is set if the first argument is a key, which completion can offer.
	Keys bool
	// Writes is set if it stores a value, and therefore takes the options of CutExpiry.
	Writes bool
	// Run executes it. InTxn does so between BEGIN and COMMIT, if that differs.
	Run, InTxn func(ctx context.Context, s *Session, args []string) error
}

func (c *Command) named(name string) bool {
	is := func(other string) bool { return strings.EqualFold(other, name) }
	return is(c.Name) || slices.ContainsFunc(c.Aliases, is)
}

// usage is the signature with the command's options.
func (c *Command) usage() string {
	if c.Writes {
		return c.signature() + " " + ExpiryUsage
	}
	return c.signature()
}

// least returns the number of arguments that cannot be options.
func (c *Command) least(args []string) int {
	if c.Name == "CAS" && len(args) > 2 && strings.EqualFold(args[2], "VALUE") {
		return c.Max
	}
	return c.Min
}

func (c *Command) signature() string { return strings.TrimSpace(c.Name + " " + c.Usage) }

// builtin are the commands of every session.
func builtin() []Command {
	return []Command{
		{Name: "PUT", Aliases: []string{"SET"}, Usage: "KEY VALUE", Help: "store a value", Min: 2, Max: 2, Keys: true, Writes: true, Run: put, InTxn: txnPut},
		{Name: "GET", Usage: "KEY", Help: "read a value", Min: 1, Max: 1, Keys: true, Run: get, InTxn: txnGet},
		{
			Name: "DELETE", Aliases: []string{"ERASE", "DEL"}, Usage: "KEY [KEY ...]", Min: 1, Max: -1, Keys: true, Run: remove, InTxn: txnRemove,
			Help: "delete keys (also ERASE, DEL)",
		},
		{
			Name: "CAS", Usage: "KEY NEW VERSION n | VALUE old | ABSENT", Min: 3, Max: 4, Keys: true, Writes: true, Run: compareAndSet, InTxn: notInTxn,
			Help: "store NEW if the key has version n, has value old, or does not exist",
		},
		{
			Name: "INCR", Usage: "KEY [DELTA]", Min: 1, Max: 2, Keys: true, Writes: true, Run: increment, InTxn: txnIncrement,
			Help: "add DELTA (default 1) to an integer",
		},
		{Name: "TTL", Usage: "KEY", Help: "show the time until a key expires", Min: 1, Max: 1, Keys: true, Run: showTTL, InTxn: notInTxn},
		{Name: "EXPIRE", Usage: "KEY TTL", Help: "make a key expire after TTL, such as 30s", Min: 2, Max: 2, Keys: true, Run: expire, InTxn: notInTxn},
		{Name: "PERSIST", Usage: "KEY", Help: "remove the TTL of a key", Min: 1, Max: 1, Keys: true, Run: persist, InTxn: notInTxn},
		{Name: "SCAN", Usage: "[PREFIX]", Help: "list keys and values in order, optionally only keys that begin with PREFIX", Max: 1, Keys: true, Run: scan, InTxn: notInTxn},
		{
			Name: "WATCH", Usage: "[PREFIX]", Max: 1, Keys: true, Least: forever, Run: watch, InTxn: notInTxn,
			Help: "show changes until Ctrl-C, optionally only to keys that begin with PREFIX",
		},
		{Name: "BEGIN", Help: "begin a transaction: COMMIT applies the commands that follow atomically", Run: begin, InTxn: notInTxn},
		{Name: "COMMIT", Help: "apply the transaction, unless a key that it read has changed", Run: noTxn, InTxn: commit},
		{Name: "ROLLBACK", Aliases: []string{"ABORT"}, Help: "discard the transaction", Run: noTxn, InTxn: rollback},
		{Name: "LOCATE", Usage: "KEY", Help: "show the hash of a key, its partition, its nodes and their leader", Min: 1, Max: 1, Keys: true, Run: locate},
		{Name: "STATUS", Help: "show which nodes are reachable and what each one leads", Run: status},
		{Name: "TIMING", Usage: "ON | OFF", Help: "show how long each command took, and which node answered", Min: 1, Max: 1, Run: timing},
		{Name: "HELP", Aliases: []string{"?"}, Usage: "[COMMAND]", Help: "show the commands", Max: 1, Run: help},
		{Name: "EXIT", Aliases: []string{"QUIT"}, Help: "exit the shell (also Ctrl-D)", Run: leave},
	}
}
