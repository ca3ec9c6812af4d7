package keydialog

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// LuaCommands is a script that executes commands, and returns their replies. ARGV has an ending,
// and then each command after the number of its words.
const LuaCommands = `local replies, at = {}, 2
while at <= #ARGV do
	local last = at + ARGV[at]
	local reply = redis.pcall(unpack(ARGV, at + 1, last))
	if ARGV[1] == 'exact' and type(reply) == 'number' and ARGV[at + 1]:find('CR') then reply = redis.call('GET', ARGV[at + 2]) end
	if ARGV[1] == 'stop' and type(reply) == 'table' and reply.err then error({err = 'STOPPED ' .. #replies}) end
	replies[#replies + 1] = reply
	at = last + 1
end
if ARGV[1] == 'exceed' then pcall(string.rep, 'x', 1e8) end
return replies
-- `

// The endings of LuaCommands.
const (
	// catchErrors returns the errors of commands among their replies.
	catchErrors = "catch"
	// ExactSums does that too, and returns the sum of an increment as a string, because Lua would
	// round it to 53 bits.
	ExactSums = "exact"
	// StopAtError raises an error at the first command that fails. The earlier writes stay.
	StopAtError = "stop"
	// ExceedLimit asks for too much memory after the commands, which undoes them.
	ExceedLimit = "exceed"
)

// stoppedCode is the code of the error that StopAtError raises.
const stoppedCode failure = "STOPPED"

// exceeded stands for the ERR of a script that has exceeded a limit, and of its transaction. Unlike
// other errors of a script, it undoes the writes.
const exceeded failure = "ERR because a script exceeds a limit"

func isExceeded(reply any) bool { return isFailure(reply, exceeded) }

// inScript returns EVAL or one of its variants, with a script that executes commands. It declares
// all keys or none, since only then is it ordered with the other commands of its pipeline.
func (c *connection) inScript(name string, steps ...command) command {
	eval := command{name, c.script}
	if strings.HasPrefix(name, "EVALSHA") {
		eval[1] = shaOf(c.script)
	}
	var declared, words []string
	namesAllKeys := true
	for _, step := range steps {
		words = append(append(words, strconv.Itoa(len(step))), step...)
		namesAllKeys = namesAllKeys && strings.HasPrefix(syntaxes[step.name()], "key")
		for _, word := range step[1:] {
			if strings.HasPrefix(word, c.Prefix) {
				declared = append(declared, word)
			}
		}
	}
	if !namesAllKeys || c.OneIn(4) {
		declared = nil
	}
	ending := dialog.Pick(c.Session, catchErrors, catchErrors, catchErrors, catchErrors, StopAtError, StopAtError, ExceedLimit)
	return slices.Concat(eval, command{strconv.Itoa(len(declared))}, declared, command{ending}, words)
}

// isCached reports whether the node has the connection's script. missing says whether its reply
// claims that it has not.
func (x *execution) isCached(missing bool) bool {
	if x.mayBeCached {
		x.cached = !missing
		x.mayBeCached = false
	}
	return x.cached
}

// load compiles a script.
func (x *execution) load(source string) {
	require(source == x.script)
	x.cached = true
	x.mayBeCached = false
}

func (x *execution) manageScripts(name string, args []string) any {
	switch name {
	case "SCRIPT LOAD":
		x.load(args[0])
		return []byte(shaOf(x.script))
	case "SCRIPT FLUSH":
		x.cached = false
		x.mayBeCached = false
		return "OK"
	case "SCRIPT KILL":
		return failure("NOTBUSY")
	}
	var exist []any
	for _, sha := range args {
		if isOwn := strings.EqualFold(sha, shaOf(x.script)); isOwn && x.mayBeCached {
			exist = append(exist, between(0, 1))
		} else {
			exist = append(exist, count(isOwn && x.cached))
		}
	}
	return exist
}

// eval executes LuaCommands.
func (x *execution) eval(cmd command, got any) any {
	declared := int(integer(cmd[2]))
	if !strings.HasPrefix(cmd.name(), "EVALSHA") {
		x.load(cmd[1])
	} else if !strings.EqualFold(cmd[1], shaOf(x.script)) || !x.isCached(codeOf(got) == "NOSCRIPT") {
		return failure("NOSCRIPT")
	}
	x.use(dialog.Read, cmd[3:3+declared]...)
	x.nested = true
	replies := []any{}
	if len(cmd) == 3+declared {
		return replies
	}
	ending := cmd[3+declared]
	for words := cmd[4+declared:]; len(words) > 0; {
		n, _ := strconv.Atoi(words[0])
		reply := try(func() any { return x.call(words[1:1+n], strings.HasSuffix(cmd.name(), "_RO")) })
		if _, failed := reply.(failure); failed && ending == StopAtError {
			return stopped(len(replies))
		} else if failed {
			reply = failure("") // A script gets the error with another text.
		}
		replies = append(replies, reply)
		words = words[1+n:]
	}
	if ending == ExceedLimit {
		return exceeded
	}
	return replies
}

func stopped(after int) matching {
	text := fmt.Sprint(stoppedCode, " ", after)
	return matching{text, func(got any) bool { return codeOf(got) != "" && strings.HasPrefix(fmt.Sprint(got)+" ", text+" ") }}
}

// call executes a command of a script.
func (x *execution) call(cmd command, readOnly bool) any {
	require(x.isWellFormed(cmd) && !isOnConnection(cmd.name()))
	require(!readOnly || !x.table[cmd.name()].writes)
	reply := x.onKeys(cmd)
	const exact = 1 << 53 // Lua has only floating-point numbers.
	if n, isNumber := reply.(int64); isNumber && (n > exact || n < -exact) {
		return between(math.MinInt64, math.MaxInt64)
	}
	return reply
}
