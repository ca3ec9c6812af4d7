package redis

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/kv/service"
)

// command is an entry in the table of commands. At most one of plan and local is set.
type command struct {
	// arity is the number of arguments, including the name. A negative arity is a minimum.
	arity int
	// first, last and step say which arguments are keys, in the form that COMMAND reports.
	first, last, step int
	writes            bool
	// plan translates the arguments into a plan, or returns an error reply.
	plan func(args [][]byte) (*plan, string)
	// local implements a command that runs on the connection's reading goroutine.
	local func(*conn, [][]byte, *reply)
	// submit, if set, schedules the command itself, and takes over its memory, which is size. It
	// returns the error with which the command is rejected instead. Between MULTI and EXEC, and in
	// scripts, plan is used.
	submit func(c *conn, args [][]byte, size int64) (errText string)
	// inMulti replaces plan and local between MULTI and EXEC. It runs at EXEC, on the reading
	// goroutine, and must authorize the command. The change of its plan may use any keys.
	inMulti func(c *conn, args [][]byte) (*plan, string)
}

func reads(arity, last int, f func([][]byte) (*plan, string)) *command {
	return &command{arity: arity, first: 1, last: last, step: 1, plan: f}
}

func writes(arity, last, step int, f func([][]byte) (*plan, string)) *command {
	return &command{arity: arity, first: 1, last: last, step: step, plan: f, writes: true}
}

func local(arity int, f func(*conn, [][]byte, *reply)) *command {
	return &command{arity: arity, local: f}
}

// commands is the table of commands, by lower-case name. It is filled by init functions, because
// COMMAND refers to it.
var commands = map[string]*command{}

// register adds commands to the table. Only init functions may call it.
func register(more map[string]*command) {
	for name, cmd := range more {
		if cmd.first > 0 {
			cmd.acceptEmptyKey()
			cmd.spareReservedKeys()
		}
		commands[name] = cmd
	}
}

// usesStore reports whether the command is executed by the store.
func (c *command) usesStore() bool { return c.plan != nil || c.submit != nil }

func init() {
	register(map[string]*command{
		"get": reads(2, 1, planGet), "mget": reads(-2, -1, planMGet), "exists": reads(-2, -1, planExists),
		"strlen": reads(2, 1, planStrlen), "type": reads(2, 1, planType), "getrange": reads(4, 1, planGetRange),
		"ttl": reads(2, 1, planTTL), "pttl": reads(2, 1, planTTL), "touch": reads(-2, -1, planExists),
		"time": {arity: 1, plan: planTime},

		"set": writes(-3, 1, 1, planSet), "setnx": writes(3, 1, 1, planMSetNX),
		"setex": writes(4, 1, 1, planSetEx), "psetex": writes(4, 1, 1, planSetEx),
		"getset": writes(3, 1, 1, planGetSet), "getdel": writes(2, 1, 1, planGetDel),
		"mset": writes(-3, -1, 2, planMSet), "msetnx": writes(-3, -1, 2, planMSetNX),
		"del": writes(-2, -1, 1, planDel), "unlink": writes(-2, -1, 1, planDel),
		"append": writes(3, 1, 1, planAppend), "setrange": writes(4, 1, 1, planSetRange),
		"incr": writes(2, 1, 1, planIncr), "decr": writes(2, 1, 1, planDecr),
		"incrby": writes(3, 1, 1, planIncrBy), "decrby": writes(3, 1, 1, planDecrBy),
		"expire": writes(-3, 1, 1, planExpire), "pexpire": writes(-3, 1, 1, planExpire),
		"expireat": writes(-3, 1, 1, planExpire), "pexpireat": writes(-3, 1, 1, planExpire),
		"persist": writes(2, 1, 1, planPersist), "getex": writes(-2, 1, 1, planGetEx),

		"ping": local(-1, (*conn).ping), "echo": local(2, (*conn).echo), "select": local(2, (*conn).selectDB),
		"info": local(-1, (*conn).info), "command": local(-1, (*conn).describe),
		"client": local(-2, (*conn).client), "config": local(-2, (*conn).config), "unwatch": local(1, (*conn).unwatch),

		"auth": local(-2, (*conn).auth), "hello": local(-1, (*conn).hello),
		"watch": {arity: -2, first: 1, last: -1, step: 1, local: (*conn).watch},
		"scan":  {arity: -2, submit: (*conn).submitScan, plan: planScan},
		// These commands change the state of the connection, and are implemented in handle.
		"multi": {arity: 1}, "exec": {arity: 1}, "discard": {arity: 1}, "quit": {arity: -1},
	})
}

// unsupportedCommands explains what to use instead of commands that cannot be implemented exactly.
var unsupportedCommands = map[string]string{
	"expiretime":  "TTLs do not depend on the wall clock: use TTL",
	"pexpiretime": "TTLs do not depend on the wall clock: use PTTL",
}

// find looks up a command by its case-insensitive name. It returns nil if there is none.
func find(name []byte) *command {
	var lower [16]byte
	if len(name) > len(lower) {
		return nil
	}
	for i, b := range name {
		if 'A' <= b && b <= 'Z' {
			b += 'a' - 'A'
		}
		lower[i] = b
	}
	return commands[string(lower[:len(name)])]
}

func wrongArity(name string) string {
	return fmt.Sprintf("ERR wrong number of arguments for '%s' command", strings.ToLower(name))
}

// check returns the command, or the error reply if it is unknown or has the wrong arity.
func check(args [][]byte) (*command, string) {
	name, c := args[0], find(args[0])
	if c == nil {
		if why := unsupportedCommands[string(bytes.ToLower(name))]; why != "" {
			return nil, fmt.Sprintf("ERR %s is not supported, as %s", bytes.ToUpper(name), why)
		}
		return nil, unknownCommand(name)
	}
	switch {
	case hasArity(args, c.arity):
		return c, ""
	case c == commands["exec"]:
		return nil, "EXECABORT Transaction discarded because of: " + strings.TrimPrefix(wrongArity("exec"), "ERR ")
	}
	return nil, wrongArity(string(name))
}

func hasArity(args [][]byte, arity int) bool {
	return len(args) == arity || arity < 0 && len(args) >= -arity
}

// keys returns the keys of the store that the arguments name.
func (c *command) keys(args [][]byte) [][]byte {
	if c.first == 0 {
		return nil
	}
	args = c.withStoreKeys(args)
	if c.first == c.last {
		return args[c.first : c.first+1]
	}
	var keys [][]byte
	for i := c.first; i <= c.lastKey(args); i += c.step {
		keys = append(keys, args[i])
	}
	return keys
}

// lastKey returns the highest position at which the arguments can have a key.
func (c *command) lastKey(args [][]byte) int {
	if c.last < 0 {
		return len(args) + c.last
	}
	return c.last
}

// handle executes a command, or schedules its execution. It returns false if the connection must be
// closed.
func (c *conn) handle(in resp.Command) bool {
	size := c.commandArrived()
	r := c.reply()
	cmd, errText := check(in.Args)
	switch {
	case errText != "":
		c.rejected(in.Args[0])
		r.fail(errText)
	case cmd == commands["quit"]:
		r.ok()
		c.answer(r, size)
		return false
	case !c.authenticated.Load() && cmd != commands["auth"] && cmd != commands["hello"]:
		c.rejected(in.Args[0])
		r.fail(errNoAuth)
	case c.server.cfg.Service.Stopping() && (cmd.usesStore() || cmd == commands["exec"]):
		c.rejected(in.Args[0])
		r.fail(errorText(service.ErrStopping))
	case cmd == commands["exec"] && c.txn.open:
		c.exec(size)
		return true
	case !cmd.usesStore() && cmd.local == nil:
		c.control(cmd, &r)
	case c.txn.open && cmd == commands["watch"]:
		r.fail("ERR WATCH inside MULTI is not allowed") // the transaction remains valid
	case c.txn.open && cmd.plan == nil && cmd.local == nil && cmd.inMulti == nil:
		c.rejected(in.Args[0])
		r.fail("ERR Command not allowed inside a transaction")
	case c.txn.open:
		if c.queue(cmd, in, size, &r) {
			size = 0
		}
	case cmd.local != nil:
		cmd.local(c, in.Args, &r)
	default:
		if errText = c.submit(cmd, in.Args, size); errText == "" {
			return true
		}
		r.fail(errText)
	}
	c.answer(r, size)
	return true
}

// submit schedules a command on keys, or returns the error with which it is rejected.
func (c *conn) submit(cmd *command, args [][]byte, size int64) (errText string) {
	if cmd.submit != nil {
		return cmd.submit(c, args, size)
	}
	p, errText := cmd.plan(args)
	if errText != "" {
		return errText
	}
	if errText = c.authorize(p.checkPermissions); errText != "" {
		return errText
	}
	return c.submitPlan(p, cmd.keys(args), size)
}

// submitPlan schedules a plan that has been authorized.
func (c *conn) submitPlan(p *plan, keys [][]byte, size int64) (errText string) {
	k := &call{reply: c.reply(), size: size}
	if !c.work.admit(k, p.demand()) {
		return errorText(errNoMemory)
	}
	if p.keyspace {
		c.work.add(k, nil, &unit{plans: []*plan{p}, barrier: true})
	} else {
		c.work.plan(k, keys, p)
	}
	c.add(k)
	return ""
}
