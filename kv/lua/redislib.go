package lua

import (
	"strings"

	glua "github.com/yuin/gopher-lua"

	"github.com/holdfastdb/holdfast/kv/resp"
)

const (
	redisVersion       = "7.2.4"
	redisVersionNumber = 0x070204

	// commandSteps is what a command costs, apart from the size of its arguments and its reply.
	commandSteps = 100
)

func (s *sandbox) openRedis() *table {
	t := s.open(library{
		"call": redisCall, "pcall": redisPcall, "sha1hex": redisSHA1Hex, "log": redisLog,
		"error_reply": redisErrorReply, "status_reply": redisStatusReply,
		"setresp": redisSetresp, "set_repl": redisSetRepl,
		"replicate_commands": func(f frame) int { return f.push(glua.LTrue) },
		"breakpoint":         func(f frame) int { return f.push(glua.LFalse) },
		"debug":              func(frame) int { return 0 },
	})
	setFields(t, map[string]value{
		"LOG_DEBUG": number(0), "LOG_VERBOSE": number(1), "LOG_NOTICE": number(2), "LOG_WARNING": number(3),
		"REPL_NONE": number(0), "REPL_AOF": number(1), "REPL_SLAVE": number(2), "REPL_REPLICA": number(2),
		"REPL_ALL": number(3), "REDIS_VERSION": str(redisVersion), "REDIS_VERSION_NUM": number(redisVersionNumber),
	})
	return t
}

func (f frame) errorTable(message string) *table { return f.record("err", str("ERR "+message)) }

func redisCall(f frame) int {
	reply, failed := execute(f)
	if failed {
		return f.raise(reply)
	}
	return f.push(reply)
}

func redisPcall(f frame) int {
	reply, _ := execute(f)
	return f.push(reply)
}

// execute runs the command in the arguments, and reports whether the reply is an error.
func execute(f frame) (reply value, failed bool) {
	if f.count() == 0 {
		return f.errorTable("Please specify at least one argument for this redis lib call"), true
	}
	f.step(commandSteps)
	args := make([][]byte, f.count())
	for i := range args {
		var text string
		switch v := f.arg(i + 1).(type) {
		case str:
			text = string(v)
		case number:
			text = formatForRedis(float64(v))
		default:
			return f.errorTable("Lua redis lib command arguments must be strings or integers"), true
		}
		f.allocate(2*stringCost + len(text))
		args[i] = []byte(text)
	}
	var encoded []byte
	f.outside(func() (err error) {
		if err = f.ctx.Err(); err == nil {
			encoded, err = f.command(args, f.version)
		}
		return err
	})
	decoder := replyDecoder{f.sandbox, encoded}
	return decoder.value(0), encoded[0] == '-'
}

func redisErrorReply(f frame) int {
	text, ok := f.arg(1).(str)
	if !ok || f.count() != 1 {
		return f.push(f.errorTable("wrong number or type of arguments"))
	}
	f.allocate(len(text))
	message := strings.TrimPrefix(string(text), "-")
	if !strings.Contains(message, " ") {
		message = "ERR " + message
	}
	return f.push(f.record("err", str(strings.TrimRight(message, "\r\n"))))
}

func redisStatusReply(f frame) int {
	if _, ok := f.arg(1).(str); !ok || f.count() != 1 {
		return f.push(f.errorTable("wrong number or type of arguments"))
	}
	return f.push(f.record("ok", f.arg(1)))
}

func redisSHA1Hex(f frame) int {
	if f.count() != 1 {
		return f.raise(f.errorTable("wrong number of arguments"))
	}
	text, _ := f.toString(f.arg(1))
	f.step(10 + len(text)/8)
	f.allocate(stringCost + 48)
	return f.push(str(sha1Hex([]byte(text))))
}

// redisLog checks its arguments and drops the message: users must not write to the node's log.
func redisLog(f frame) int {
	level, ok := f.toNumber(f.arg(1))
	switch {
	case f.count() < 2:
		return f.raise(f.errorTable("redis.log() requires two arguments or more."))
	case !ok:
		return f.raise(f.errorTable("First argument must be a number (log level)."))
	case toInt64(level) < 0 || toInt64(level) > 3:
		return f.raise(f.errorTable("Invalid debug level."))
	}
	return 0
}

func redisSetresp(f frame) int {
	if f.count() != 1 {
		return f.raise(f.errorTable("redis.setresp() requires one argument."))
	}
	version, _ := f.toNumber(f.arg(1))
	if version != 2 && version != 3 {
		return f.raise(f.errorTable("RESP version must be 2 or 3."))
	}
	f.version = resp.Version(version)
	return 0
}

// redisSetRepl checks its argument and has no effect: all writes are replicated.
func redisSetRepl(f frame) int {
	if f.count() != 1 {
		return f.raise(f.errorTable("redis.set_repl() requires one argument."))
	}
	if flags, _ := f.toNumber(f.arg(1)); toInt64(flags)&^3 != 0 {
		return f.raise(f.errorTable("Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE."))
	}
	return 0
}
