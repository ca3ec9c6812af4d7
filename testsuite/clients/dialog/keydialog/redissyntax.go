package keydialog

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// command is a Redis command with its arguments.
type command []string

func (c command) name() string { return strings.ToUpper(c[0]) }

// syntaxes has the arguments of each command, in the notation of Redis's manual. A word in lower
// case is drawn by argument. [A|B] is one of them or nothing, <A|B> is one of them, and a star
// repeats what precedes it. A dialog fails if COMMAND lists a command that is missing here.
var syntaxes = map[string]string{
	"GET": "key", "STRLEN": "key", "TYPE": "key", "GETRANGE": "key offset offset", "TTL": "key", "PTTL": "key",
	"MGET": "key [key]*", "EXISTS": "key [key]*", "TOUCH": "key [key]*", "DEL": "key [key]*", "UNLINK": "key [key]*",
	"SET":   "key value [NX|XX] [GET] [EX seconds|PX millis|EXAT time|PXAT millitime|KEEPTTL]",
	"SETNX": "key value", "SETEX": "key seconds value", "PSETEX": "key millis value", "GETSET": "key value", "GETDEL": "key",
	"MSET": "key value [key value]*", "MSETNX": "key value [key value]*", "APPEND": "key value", "SETRANGE": "key position value",
	"INCR": "key", "DECR": "key", "INCRBY": "key integer", "DECRBY": "key integer", "INCRBYFLOAT": "key float",
	"EXPIRE": "key seconds [NX|XX] [GT|LT]", "PEXPIRE": "key millis [NX|XX] [GT|LT]",
	"EXPIREAT": "key time [NX|XX] [GT|LT]", "PEXPIREAT": "key millitime [NX|XX] [GT|LT]",
	"PERSIST": "key", "GETEX": "key [EX seconds|PX millis|EXAT time|PXAT millitime|PERSIST]",
	"RENAME": "key key", "RENAMENX": "key key", "COPY": "key key [DB db] [REPLACE]",
	"KEYS": "pattern", "SCAN": "0 <MATCH pattern> [COUNT position] [TYPE string|TYPE hash]",
	"DBSIZE": "", "FLUSHDB": "[SYNC|ASYNC]", "FLUSHALL": "[SYNC|ASYNC]",
	"PING": "[value]", "ECHO": "value", "TIME": "", "SELECT": "db",

	"MULTI": "", "EXEC": "", "DISCARD": "", "WATCH": "key [key]*", "UNWATCH": "",
	"EVAL": "source 0", "EVAL_RO": "source 0", "EVALSHA": "sha 0", "EVALSHA_RO": "sha 0",
	"SCRIPT": "<LOAD source|LOAD source|EXISTS sha sha|FLUSH|FLUSH ASYNC|KILL>",
	"HELLO":  "[2|3|4|2 SETNAME name|3 SETNAME name]", "AUTH": "value", "QUIT": "",
	"CLIENT": "<ID|GETNAME|GETNAME|SETNAME name|SETINFO LIB-NAME name|SETINFO LIB-VER name|SETINFO OTHER name|TRACKING ON>",
	"CONFIG": "<GET save|GET appendonly|GET append*|GET other|SET save 1>",
	"INFO":   "[server|replication]", "COMMAND": "<COUNT|INFO GET MSET other|DOCS>",
}

var syntaxPart = regexp.MustCompile(`\[[^]]*]\*?|<[^>]*>|\S+`)

// drawCommand returns a command with a name. One in ten has a mistake, or at least an unusual form.
func (c *connection) drawCommand(name string) command {
	cmd := c.expand(command{name}, syntaxes[name])
	if c.OneIn(4) {
		cmd[0] = strings.ToLower(name)
	}
	if !c.OneIn(10) || strings.HasPrefix(name, "EVAL") || name == "SCRIPT" || name == "SCAN" {
		return cmd
	}
	// Wherever this word ends up, it is a key of the dialog.
	junk := c.Prefix + "d-junk"
	switch at := 1 + c.Rand.IntN(len(cmd)); {
	case at == len(cmd):
		return append(cmd, junk)
	case c.OneIn(2):
		return cmd[:at]
	case c.OneIn(2):
		cmd[at] = junk
		return cmd
	}
	if optional := strings.Index(syntaxes[name], "["); optional > 0 { // Some options may be repeated.
		return c.expand(cmd, syntaxes[name][optional:])
	}
	return cmd
}

// expand appends the arguments that a syntax describes.
func (c *connection) expand(cmd command, syntax string) command {
	for _, part := range syntaxPart.FindAllString(syntax, -1) {
		times := 1
		switch {
		case strings.HasSuffix(part, "]*"):
			times = c.Rand.IntN(4)
		case strings.HasPrefix(part, "["):
			times = c.Rand.IntN(2)
		}
		choices := strings.Split(strings.Trim(strings.TrimSuffix(part, "]*"), "[]<>"), "|")
		for range times {
			for word := range strings.FieldsSeq(dialog.Pick(c.Session, choices...)) {
				cmd = append(cmd, c.argument(word))
			}
		}
	}
	return cmd
}

// argument draws a value for a word of a syntax. Any other word stands for itself.
func (c *connection) argument(word string) string {
	pick := func(choices ...any) string { return fmt.Sprint(dialog.Pick(c.Session, choices...)) }
	switch word {
	case "key":
		if c.Condition.Grants != nil && c.OneIn(30) {
			return "" // Nodes store the empty key under another name, for which no user has a grant.
		}
		return c.key()
	case "value":
		return c.value()
	case "integer":
		return pick(0, 1, -1, 7, 1<<40, int64(math.MaxInt64), int64(math.MinInt64), "+1", "01")
	case "float":
		return pick(0.25, -1.5, 3, "1e3", "0", "inf", "")
	case "offset":
		return pick(0, 0, 1, 2, 100, -1, -1, -2, -100)
	case "position":
		return pick(0, 1, 1, 2, 3, 6, -1, 1<<20)
	case "db":
		return pick(0, 0, 0, 1)
	case "name":
		return pick("", "a b", "name", c.Rand.Uint32())
	case "seconds", "millis", "time", "millitime":
		return c.timeArgument(word)
	case "pattern":
		return c.pattern()
	case "source":
		return pick(c.script, c.script, c.script, "return (")
	case "sha":
		return pick(shaOf(c.script), shaOf(c.script), strings.ToUpper(shaOf(c.script)), shaOf(c.script+" "))
	}
	return word
}

func (c *connection) timeArgument(word string) string {
	if c.OneIn(6) {
		return fmt.Sprint(dialog.Pick[int64](c.Session, 0, -1, 0, -1, math.MaxInt64, math.MinInt64))
	}
	ms := c.DrawTTL().Milliseconds()
	if strings.HasSuffix(word, "time") {
		ms += time.Now().UnixMilli()
	}
	if strings.HasPrefix(word, "milli") {
		return fmt.Sprint(ms)
	}
	return fmt.Sprint(ms / 1000)
}

// patternElements are the parts of patterns, with the bytes that each one matches. nil is any text.
var patternElements = []struct {
	text    string
	matches func(byte) bool
}{
	{"*", nil},
	{"?", func(byte) bool { return true }},
	{"[a-b]", func(b byte) bool { return b == 'a' || b == 'b' }},
	{"[c-b]", func(b byte) bool { return b == 'b' || b == 'c' }},
	{"[^a]", func(b byte) bool { return b != 'a' }},
	{`[\*d]`, func(b byte) bool { return b == '*' || b == 'd' }},
	{`\*`, func(b byte) bool { return b == '*' }},
}

func (d *Dialog) pattern() string {
	pattern := d.Prefix + dialog.Pick(d.Session, "", "", "a", "b", "c")
	if d.Alone && d.OneIn(5) {
		pattern = ""
	}
	for range d.Rand.IntN(3) {
		pattern += dialog.Pick(d.Session, patternElements...).text
	}
	return pattern + dialog.Pick(d.Session, "*", "*", "")
}

// matchesPattern reports whether a key matches what pattern has drawn.
func matchesPattern(pattern, key string) bool {
	if pattern == "" {
		return key == ""
	}
	for _, e := range patternElements {
		rest, begins := strings.CutPrefix(pattern, e.text)
		switch {
		case begins && e.matches == nil:
			return matchesPattern(rest, key) || key != "" && matchesPattern(pattern, key[1:])
		case begins:
			return key != "" && e.matches(key[0]) && matchesPattern(rest, key[1:])
		}
	}
	return key != "" && key[0] == pattern[0] && matchesPattern(pattern[1:], key[1:])
}

// literalPrefix returns the prefix that all keys of a pattern have.
func literalPrefix(pattern string) string {
	return pattern[:strings.IndexAny(pattern+"*", `*?[\`)]
}

// usable reports whether a dialog may send a command. Some reach beyond its keys or its connection.
func (d *Dialog) usable(cmd command) bool {
	global := slices.Contains([]string{"DBSIZE", "FLUSHDB", "FLUSHALL"}, cmd.name())
	flushesScripts := cmd.name() == "SCRIPT" && cmd[1] == "FLUSH"
	return d.Alone || !global && !flushesScripts
}
