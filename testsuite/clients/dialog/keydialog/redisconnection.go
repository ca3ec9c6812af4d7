package keydialog

import (
	"crypto/sha1"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// connection is the model of one connection to the Redis port.
type connection struct {
	*Dialog
	// table has what COMMAND reports of each command.
	table map[string]commandInfo
	// script is the only valid script of the connection, and no other connection uses it.
	script string
	state
}

type commandInfo struct {
	arity  int64
	writes bool
}

// state is what commands change besides the keys.
type state struct {
	name     string
	protocol int64
	// cached is set while the node has the script. It is not known after a failure.
	cached, mayBeCached bool
	// watched has each watched key as it was then.
	watched map[string]Entry
	inMulti bool
	// aborted is set once a command of the transaction was rejected, and watchFailed after a WATCH
	// was.
	aborted, watchFailed bool
	queued               []command
}

func shaOf(script string) string { return fmt.Sprintf("%x", sha1.Sum([]byte(script))) }

// check compares the reply to a command with the model, which it brings up to date.
func (c *connection) check(cmd command, got any) error {
	before := c.state
	x := &execution{connection: c, keys: c.Keys.Clone()}
	want := try(func() any { return x.execute(cmd, got) })
	if isExceeded(want) && codeOf(got) == errInvalid {
		c.reject(cmd, before)
		return nil
	}
	predicted := matches(got, want)
	outcome := dialog.Served
	if !predicted {
		outcome = outcomeOfReply(got)
	}
	if !predicted && outcome == dialog.Served {
		return fmt.Errorf("the model has %s", show(want))
	}
	// The model has checked the permissions itself, since a script continues after a denial.
	if err := c.Condition.Judge(x.demand(), outcome, false); err != nil {
		return fmt.Errorf("%w, and the model has %s", err, show(want))
	}
	switch outcome {
	case dialog.Served:
		c.Keys = x.keys
	case dialog.Unknown:
		c.End()
	default:
		c.reject(cmd, before)
	}
	return nil
}

// reject undoes a command that the node has not applied.
func (c *connection) reject(cmd command, before state) {
	before.mayBeCached = before.mayBeCached || c.cached != before.cached
	c.state = before
	switch {
	case cmd.name() == "EXEC":
		c.endTransaction()
	case c.inMulti:
		c.aborted = true
	case cmd.name() == "WATCH":
		c.watchFailed = true
	}
}

func (c *connection) endTransaction() {
	c.inMulti = false
	c.aborted = false
	c.watchFailed = false
	c.queued = nil
	c.watched = nil
}

func (c *connection) isWellFormed(cmd command) bool {
	info, known := c.table[cmd.name()]
	n := int64(len(cmd))
	return known && (n == info.arity || info.arity < 0 && n >= -info.arity)
}

// execute executes any command. It may look at the real reply where either of two is correct.
func (x *execution) execute(cmd command, got any) any {
	switch name := cmd.name(); {
	case !x.isWellFormed(cmd) && name == "EXEC":
		x.endTransaction()
		return failure("EXECABORT")
	case !x.isWellFormed(cmd):
		x.aborted = x.inMulti
		return errInvalid
	case name == "QUIT":
		return "OK"
	case name == "MULTI":
		require(!x.inMulti)
		x.inMulti = true
		return "OK"
	case name == "DISCARD":
		require(x.inMulti)
		x.endTransaction()
		return "OK"
	case name == "EXEC":
		require(x.inMulti)
		return x.exec(got)
	case name == "WATCH":
		require(!x.inMulti)
		return x.watch(cmd[1:])
	case x.inMulti:
		return x.queue(cmd)
	}
	return x.onConnection(cmd, got)
}

func (x *execution) watch(keys []string) any {
	if slices.ContainsFunc(keys, func(key string) bool { return !x.Condition.Permits(dialog.Key(dialog.Read, key)) }) {
		x.watchFailed = true
		return errDenied
	}
	watched := map[string]Entry{}
	for _, key := range keys {
		watched[key], _ = x.keys.Get(key)
	}
	for key, first := range x.watched {
		watched[key] = first
	}
	x.watched = watched
	return "OK"
}

// queue rejects the commands that are denied, and unknown subcommands.
func (x *execution) queue(cmd command) any {
	if arities := subcommands[cmd.name()]; arities != nil && len(cmd) > 1 {
		if arity := arities[cmd[1]]; len(cmd) != arity && (arity >= 0 || len(cmd) < -arity) {
			x.aborted = true
			return errInvalid
		}
	}
	trial := &execution{connection: x.connection, keys: x.keys.Clone(), nested: true}
	if !isOnConnection(cmd.name()) && isFailure(try(func() any { return trial.onKeys(cmd) }), errDenied) {
		x.aborted = true
		return errDenied
	}
	x.queued = append(slices.Clip(x.queued), cmd)
	return "QUEUED"
}

func (x *execution) exec(got any) any {
	queued := x.queued
	watched := x.watched
	failed := x.aborted || x.watchFailed
	x.endTransaction()
	if failed {
		return failure("EXECABORT")
	}
	changed := false
	mayHaveChanged := false
	for key, then := range watched {
		now, _ := x.keys.Get(key)
		changed = changed || now.written != then.written
		mayHaveChanged = mayHaveChanged || now.touched != then.touched
	}
	x.nested = true
	elements, _ := got.([]any)
	before := x.state
	keys := x.keys.Clone()
	replies := []any{}
	for i, cmd := range queued {
		var element any
		if i < len(elements) {
			element = elements[i]
		}
		replies = append(replies, try(func() any { return x.onConnection(cmd, element) }))
	}
	if slices.ContainsFunc(replies, isExceeded) && got != nil {
		return exceeded // The node may find that before it checks the watched keys.
	}
	if changed || mayHaveChanged && got == nil {
		before.cached = x.cached
		before.mayBeCached = x.mayBeCached
		x.state = before
		x.keys = keys
		x.stored = nil
		return nil
	}
	if slices.ContainsFunc(replies, isExceeded) {
		return exceeded
	}
	return replies
}

// subcommands has the arity of each subcommand that exists.
var subcommands = map[string]map[string]int{
	"CLIENT":  {"ID": 2, "GETNAME": 2, "SETNAME": 3, "SETINFO": 4},
	"COMMAND": {"COUNT": 2, "INFO": -2},
	"CONFIG":  {"GET": -3},
	"SCRIPT":  {"LOAD": 3, "EXISTS": -3, "FLUSH": -2, "KILL": 2},
}

// isOnConnection reports whether a command is one that a script may not call.
func isOnConnection(name string) bool {
	others := []string{"MULTI", "EXEC", "DISCARD", "WATCH", "UNWATCH", "HELLO", "AUTH", "QUIT", "INFO"}
	return subcommands[name] != nil || strings.HasPrefix(name, "EVAL") || slices.Contains(others, name)
}

// onConnection executes any command but those that begin or end a transaction.
func (x *execution) onConnection(cmd command, got any) any {
	name := cmd.name()
	args := cmd[1:]
	switch {
	case !isOnConnection(name):
		return x.onKeys(cmd)
	case strings.HasPrefix(name, "EVAL"):
		return x.eval(cmd, got)
	case name == "UNWATCH":
		x.watched = nil
		x.watchFailed = false
		return "OK"
	case name == "HELLO":
		return x.hello(args)
	case name == "INFO":
		return info(args, x.Condition.Permits(dialog.Prefix(dialog.Read, "")))
	case len(args) == 0:
		return containing("mset")
	}
	arity := subcommands[name][args[0]]
	require(len(cmd) == arity || arity < 0 && len(cmd) >= -arity)
	return x.subcommand(name+" "+args[0], args[1:])
}

func isValidName(name string) bool { return !strings.ContainsAny(name, " \x00") }

func (x *execution) hello(args []string) any {
	protocol := x.protocol
	name := x.name
	if len(args) > 0 {
		if protocol, _ = parseInteger(args[0]); protocol != 2 && protocol != 3 {
			return failure("NOPROTO")
		}
		for option := range slices.Chunk(args[1:], 2) {
			require(len(option) == 2 && option[0] == "SETNAME" && isValidName(option[1]))
			name = option[1]
		}
	}
	x.protocol = protocol
	x.name = name
	return containing(`"server" "redis"`, fmt.Sprintf(`"proto" %d`, protocol), `"role" "master"`, `"modules" []`)
}

// info predicts INFO, which tells the number of keys only to a client that may read all of them.
func info(sections []string, readsAll bool) any {
	return matching{fmt.Sprint("the sections ", sections), func(got any) bool {
		text, isBulk := got.([]byte)
		for section, line := range map[string]string{"server": "redis_version:7", "replication": "role:master"} {
			if strings.Contains(string(text), line) != (len(sections) == 0 || slices.Contains(sections, section)) {
				return false
			}
		}
		return isBulk && (readsAll || !strings.Contains(string(text), "db0:"))
	}}
}

func (x *execution) subcommand(name string, args []string) any {
	switch name {
	case "CLIENT ID":
		return between(1, 1<<40)
	case "CLIENT GETNAME":
		if x.name == "" {
			return nil
		}
		return []byte(x.name)
	case "CLIENT SETNAME":
		require(isValidName(args[0]))
		x.name = args[0]
		return "OK"
	case "CLIENT SETINFO":
		require(strings.HasPrefix(args[0], "LIB-") && isValidName(args[1]))
		return "OK"
	case "CONFIG GET":
		settings := []any{}
		for _, setting := range [][2]string{{"save", ""}, {"appendonly", "yes"}} {
			if slices.ContainsFunc(args, func(pattern string) bool { return matchesPattern(pattern, setting[0]) }) {
				settings = append(settings, []byte(setting[0]), []byte(setting[1]))
			}
		}
		return settings
	case "COMMAND COUNT":
		return int64(len(syntaxes))
	case "COMMAND INFO":
		return describe(args)
	}
	return x.manageScripts(name, args)
}

// describe predicts COMMAND INFO.
func describe(names []string) any {
	if len(names) == 0 {
		return containing("mset")
	}
	var all []any
	for _, name := range names {
		all = append(all, map[string]any{
			"GET":  []any{[]byte("get"), int64(2), []any{"readonly"}, int64(1), int64(1), int64(1)},
			"MSET": []any{[]byte("mset"), int64(-3), []any{"write"}, int64(1), int64(-1), int64(2)},
		}[name])
	}
	return all
}

// readTable converts the reply of COMMAND. It returns an error if a command has no syntax.
func readTable(reply any) (map[string]commandInfo, error) {
	table := map[string]commandInfo{}
	entries, _ := reply.([]any)
	for _, entry := range entries {
		fields := entry.([]any)
		name := strings.ToUpper(string(fields[0].([]byte)))
		if _, known := syntaxes[name]; !known {
			return nil, fmt.Errorf("COMMAND lists %s: give it a syntax and a meaning in package keydialog", name)
		}
		table[name] = commandInfo{arity: fields[1].(int64), writes: matches(fields[2], []any{"write"})}
	}
	if _, failed := reply.(resp.Error); !failed && len(table) != len(syntaxes) {
		return nil, fmt.Errorf("COMMAND lists %d commands in place of %d", len(table), len(syntaxes))
	}
	return table, nil
}
