package redisclients

import (
	"crypto/sha1"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// step is a command of a sequence, and the connection that sends it.
type step struct {
	conn int
	args []string
	// like is the command whose reply this step returns. For a script that is the command which it
	// calls last, if any, or SCRIPT if the step is about the script cache.
	like string
}

// sequence is what the differential test sends to an empty server.
type sequence struct {
	protocol int
	// pipelined sends all steps at once on one connection. Otherwise two connections take turns.
	pipelined bool
	steps     []step
	// pastDeadline is set if a step has an absolute expiry time that has passed.
	pastDeadline bool
}

// keys are the keys of all sequences. They are few, so that commands meet.
var keys = []string{"a", "b", "c", "{tag}d", "e \r\n\x00\xff*", ""}

// dataCommands are templates. A word in lower case is replaced by generator.expand.
var dataCommands = []string{
	"GET key", "GET key", "SET key value", "SET key value", "SET key value set-option", "SET key value set-option set-option",
	"SETNX key value", "SETEX key seconds value", "PSETEX key millis value", "GETSET key value", "GETDEL key",
	"GETEX key getex-option", "MGET keys", "MSET pairs", "MSETNX pairs", "STRLEN key", "APPEND key value",
	"GETRANGE key index index", "SETRANGE key offset value", "INCR key", "DECR key", "INCRBY key integer",
	"DECRBY key integer", "INCRBYFLOAT key float", "INCRBYFLOAT key float", "DEL keys", "UNLINK keys", "EXISTS keys", "TYPE key",
	"RENAME key key", "RENAMENX key key", "TTL key", "PTTL key", "PERSIST key", "EXPIRE key seconds condition",
	"PEXPIRE key millis condition", "EXPIREAT key unix-seconds condition", "PEXPIREAT key unix-millis condition",
	"TIME", "PING", "ECHO value",
}

// keyspaceCommands are templates of the commands that concern all keys.
var keyspaceCommands = []string{"KEYS pattern", "KEYS pattern", "KEYS pattern", "DBSIZE", "DBSIZE", "FLUSHDB flush-mode", "FLUSHALL flush-mode"}

// choices are the replacements of the words in templates, which may be templates themselves.
var choices = map[string][]string{
	"keys":         {"key", "key key", "key key key key"},
	"pairs":        {"key value", "key value key value", "key value key value key value"},
	"set-option":   {"NX", "XX", "GET", "KEEPTTL", "EX seconds", "PX millis", "EXAT unix-seconds", "PXAT unix-millis"},
	"getex-option": {"", "PERSIST", "EX seconds", "PX millis", "EXAT unix-seconds", "PXAT unix-millis"},
	"condition":    {"", "", "", "NX", "XX", "GT", "LT", "XX GT", "XX LT", "NX GT"},
	"flush-mode":   {"", "", "SYNC", "ASYNC", "LATER"},
}

// literals are the arguments that replace the other words in templates.
var literals = map[string][]string{
	"value":   {"", "x", "two words", "0", "1", "-7", "41", "2.5", "007", " 1", "9223372036854775807", "-9223372036854775808", "\x00\xff\r\n"},
	"integer": {"0", "1", "-1", "12", "-500", "9223372036854775807", "-9223372036854775807"},
	"float":   {"0", "1", "0.1", "-0.25", "10.5", "3e2", "1.5E-3", ".5", "+2", "5.", "1e17", "inf", "nan"},
	"index":   {"0", "0", "1", "3", "100", "-1"},
	"offset":  {"0", "1", "9", "-1"},
	"pattern": {"*", "*", "?", "a", "[a-c]", "[^a]*", "{tag}*", `*\*`, "none*", ""},
}

var notNumbers = []string{"", "x", "1 ", "+1", "01", "1.0", "9223372036854775808"}

// generator draws the steps of one sequence.
type generator struct {
	*rand.Rand
	// mistakes allows invalid arguments. Sequences without them get further.
	mistakes bool
	// days are the unused TTLs. They are days apart, so that the time that a sequence takes changes
	// neither a rounded TTL nor the outcome of GT and LT.
	days []int
	now  int64
	// pastDeadline becomes sequence.pastDeadline.
	pastDeadline bool
}

func newSequence(seed uint64, now time.Time) sequence {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0)), now: now.Unix()}
	g.mistakes, g.days = g.oneIn(3), g.Perm(3000)
	s := sequence{protocol: 2 + g.IntN(2), pipelined: g.oneIn(2)}
	for range 3 + g.IntN(15) {
		if g.oneIn(6) {
			s.steps = append(s.steps, g.transaction()...)
		} else {
			s.steps = append(s.steps, g.step(g.IntN(2)))
		}
	}
	s.pastDeadline = g.pastDeadline
	return s
}

func (g *generator) oneIn(n int) bool { return g.IntN(n) == 0 }

func (g *generator) pick(among ...string) string { return among[g.IntN(len(among))] }

func (g *generator) key() string { return keys[min(g.IntN(len(keys)), g.IntN(len(keys)))] }

func (g *generator) expand(template string) (args []string) {
	for word := range strings.FieldsSeq(template) {
		switch {
		case word == strings.ToUpper(word):
			args = append(args, word)
		case word == "key":
			args = append(args, g.key())
		case choices[word] != nil:
			args = append(args, g.expand(g.pick(choices[word]...))...)
		case g.mistakes && g.oneIn(8) && word != "float" && word != "offset":
			args = append(args, g.pick(notNumbers...))
		case literals[word] != nil:
			args = append(args, g.pick(literals[word]...))
		default:
			args = append(args, g.expiry(word))
		}
	}
	return args
}

// expiry returns seconds, millis, unix-seconds or unix-millis. Some are in the past.
func (g *generator) expiry(unit string) string {
	n := int64(1+g.days[0]) * day
	g.days = g.days[1:]
	if g.oneIn(8) {
		n = -n
	}
	if strings.HasPrefix(unit, "unix-") {
		g.pastDeadline = g.pastDeadline || n < 0
		n += g.now
	}
	if strings.HasSuffix(unit, "millis") {
		n *= 1000
	}
	return strconv.FormatInt(n, 10)
}

func (g *generator) command(templates []string) []string {
	args := g.expand(g.pick(templates...))
	if g.mistakes && g.oneIn(15) && len(args) > 1 {
		args = args[:len(args)-1]
	}
	return args
}

func (g *generator) step(conn int) step {
	var args []string
	switch n := g.IntN(20); {
	case n < 6:
		s := g.script()
		s.conn = conn
		return s
	case n == 6:
		args = g.command(keyspaceCommands)
	case n == 7 && g.mistakes:
		args = g.expand(g.pick("EXEC", "DISCARD", "UNWATCH", "NOSUCHCOMMAND", "EVAL value integer", "SCRIPT", "SCRIPT NOSUCH"))
	default:
		args = g.command(dataCommands)
	}
	return step{conn, args, args[0]}
}

// transaction returns MULTI to EXEC on connection 0, among commands of connection 1.
func (g *generator) transaction() (steps []step) {
	add := func(args ...string) { steps = append(steps, step{0, args, args[0]}) }
	if g.oneIn(2) {
		key := g.key()
		add("SETNX", key, "1") // see knownDifferences
		add("WATCH", key)
		steps = append(steps, g.step(g.IntN(2)))
	}
	add("MULTI")
	for range g.IntN(5) {
		steps = append(steps, g.step(g.IntN(5)/4))
	}
	add(g.pick("EXEC", "EXEC", "EXEC", "EXEC", "DISCARD"))
	return steps
}

// luaScalars are expressions for each conversion from Lua to a reply.
var luaScalars = []string{
	"nil", "true", "false", "0", "-3", "3.99", "-3.99", "2^53", "''", "'text'", `'a\0\r\nb'`, "KEYS[1]", "ARGV[1]", "#KEYS", "#ARGV",
	"{}", "{ok='FINE'}", "{err='OOPS it failed'}", "{other=1}", "{1, other=2}", "redis.status_reply('FINE')", "redis.error_reply('OOPS it failed')",
	"{double=1.5}", "{double=-2}", "{map={k='v'}}", "{map={}}", "{set={k=true}}", "{big_number='12345678901234567890123'}",
	"{verbatim_string={format='txt', string='text'}}", "tostring(1/3)", "tostring(1e15)", "10/4 .. ''", "'10' + 1", "tonumber(ARGV[1])",
	"string.format('%d %5.2f %s', 7, 1/3, 'x')", "redis.sha1hex('text')", "cjson.encode({1, 'two', {k=0.5}})", `cjson.decode('[1, "x", [2.5]]')`,
	"math.floor(-2.5)", "-7 % 3", "type(redis.call)",
	"{double=19.99}", "redis.call('ECHO', 0.1 + 0.2)", "redis.call('ECHO', 1e17)", "redis.call('ECHO', 1.05^12)", "({goto = 1}).goto",
}

// luaFailures are statements that fail.
var luaFailures = []string{
	"error('failed')", "error({err='OOPS it failed'})", "return undefined", "global = 1", "return 1 +", "return {} .. 1", "redis.call()",
	"redis.call('NOSUCHCOMMAND')", "redis.call('GET', {})", "redis.call('MULTI')", "redis.call('EVAL', 'return 1', 0)", "redis.setresp(4)",
}

func (g *generator) luaValue(depth int) string {
	if depth == 0 || !g.oneIn(3) {
		return g.pick(luaScalars...)
	}
	items := make([]string, 1+g.IntN(3))
	for i := range items {
		items[i] = g.luaValue(depth - 1)
	}
	return "{" + strings.Join(items, ", ") + "}"
}

// call is the KEYS and ARGV of a script.
type call struct{ keys, argv []string }

// lua returns an expression that executes a command with redis.call or redis.pcall.
func (c *call) lua(function string, args []string) string {
	words := []string{"'" + args[0] + "'"}
	for _, arg := range args[1:] {
		if slices.Contains(keys, arg) {
			c.keys = append(c.keys, arg)
			words = append(words, fmt.Sprintf("KEYS[%d]", len(c.keys)))
		} else {
			c.argv = append(c.argv, arg)
			words = append(words, fmt.Sprintf("ARGV[%d]", len(c.argv)))
		}
	}
	return fmt.Sprintf("redis.%s(%s)", function, strings.Join(words, ", "))
}

// scriptBody returns a script, and the command whose reply it returns, if there is one.
func (g *generator) scriptBody(c *call) (body, like string) {
	args := g.command(dataCommands)
	switch g.IntN(7) {
	case 0, 1:
		c.keys, c.argv = g.expand("key"), g.expand("value")
		return "return " + g.luaValue(2), ""
	case 2: // what the script sees of a reply
		return "local r = " + c.lua("pcall", args) + " if type(r) == 'table' then return {#r, type(r.ok), type(r.err), type(r[1])} end return {type(r), r == false}", ""
	case 3: // a number as an argument
		c.keys = g.expand("key")
		return "redis.call('SET', KEYS[1], " + g.pick("7", "-0.5", "2^40", "6/2", "1234567.125") + ") return redis.call('GET', KEYS[1])", ""
	case 4: // a script reads its own writes
		return c.lua("pcall", g.command(dataCommands)) + " " + c.lua("pcall", g.command(dataCommands)) + " return " + c.lua("pcall", args), args[0]
	case 5:
		if g.mistakes {
			return g.pick("", c.lua("pcall", args)+" ") + g.pick(luaFailures...), ""
		}
	}
	return "return " + c.lua(g.pick("call", "pcall"), args), args[0]
}

func (g *generator) script() step {
	sum := func(script string) string { return fmt.Sprintf("%x", sha1.Sum([]byte(script))) }
	if g.oneIn(4) {
		script := g.pick("return 1", "return {KEYS[1], ARGV[1]}")
		return step{like: "SCRIPT", args: [][]string{
			{"SCRIPT", "LOAD", script},
			{"SCRIPT", "LOAD", script},
			{"SCRIPT", "EXISTS", sum(script), sum("unknown")},
			{"SCRIPT", "FLUSH"},
			{"EVAL", script, "0"},
			{"EVALSHA", sum(script), "1", "a", "x"},
			{"EVALSHA", strings.ToUpper(sum(script)), "0"},
		}[g.IntN(7)]}
	}
	var c call
	body, like := g.scriptBody(&c)
	body = g.pick("", "", "redis.setresp(3) ") + body
	name := g.pick("EVAL", "EVAL", "EVAL", "EVAL", "EVAL_RO")
	return step{args: slices.Concat([]string{name, body, strconv.Itoa(len(c.keys))}, c.keys, c.argv), like: like}
}
