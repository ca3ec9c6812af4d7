package clients

import (
	"context"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/resp"
)

const (
	// luaCommands executes commands, and returns their replies. ARGV has a scriptEnding, and then each
	// command after the number of its words. The sum of an increment is returned as a string, because
	// Lua would round it to 53 bits.
	luaCommands = `local replies, at = {}, 2
while at <= #ARGV do
	local last = at + ARGV[at]
	local reply = redis.pcall(unpack(ARGV, at + 1, last))
	if type(reply) == 'number' and ARGV[at + 1]:find('CR') then reply = redis.call('GET', ARGV[at + 2]) end
	if ARGV[1] == 'stop' and type(reply) == 'table' and reply.err then error({err = 'STOPPED ' .. #replies}) end
	replies[#replies + 1] = reply
	at = last + 1
end
if ARGV[1] == 'exceed' then pcall(string.rep, 'x', 1e8) end
return replies`

	// luaCompareAndSet returns the value of its key. If that is ARGV[1], it also executes the
	// command in the remaining arguments.
	luaCompareAndSet = `local value = redis.call('GET', KEYS[1])
if value == ARGV[1] then redis.call(unpack(ARGV, 2)) end
return value`
)

// scriptEnding says how luaCommands ends.
type scriptEnding string

const (
	// catchErrors returns the errors of commands among their replies.
	catchErrors scriptEnding = "catch"
	// stopAtError raises an error at the first command that fails. The earlier writes stay.
	stopAtError scriptEnding = "stop"
	// exceedLimit asks for too much memory after the commands, which undoes them.
	exceedLimit scriptEnding = "exceed"
)

// stoppedAtError reports whether a reply is the error that stopAtError raises.
func stoppedAtError(reply any) bool {
	text, _ := reply.(resp.Error)
	return strings.HasPrefix(string(text), "STOPPED ")
}

// evalSteps returns EVAL or EVAL_RO, with a script that executes commands.
func evalSteps(name string, declared []string, ending scriptEnding, steps []command) command {
	eval := command{name, luaCommands, strconv.Itoa(len(declared))}
	eval = append(append(eval, declared...), string(ending))
	for _, step := range steps {
		eval = append(append(eval, strconv.Itoa(len(step))), step...)
	}
	return eval
}

// sendInLua executes the commands of items in one script, and returns their replies.
func sendInLua(ctx context.Context, conn *redisConn, items []client.Item, commands []command) []any {
	var keys []string
	for _, cmd := range commands {
		keys = append(keys, cmd[1])
	}
	replies := spread(conn.send(ctx, evalSteps("EVAL", keys, catchErrors, commands))[0], len(items))
	for i, reply := range replies {
		if text, ok := reply.([]byte); ok && items[i].Kind == client.KindIncrement {
			if sum, err := strconv.ParseInt(string(text), 10, 64); err == nil {
				replies[i] = sum
			}
		}
	}
	return replies
}

// compareAndSetInLua implements compare-and-set by value with a script.
func (f redisFront) compareAndSetInLua(ctx context.Context, op *client.Op) reply {
	conn, err := f.redis.to(ctx, f.node)
	if err != nil {
		return failure(history.Failed, err)
	}
	eval := append(command{"EVAL", luaCompareAndSet, "1", string(op.Key), string(op.ExpectValue)}, setCommand(&itemsOf(op)[0])...)
	result := conn.send(ctx, eval)[0]
	if outcome, err := replyError(result); err != nil {
		return failure(outcome, err)
	}
	got := reply{outcome: history.OK}
	switch value, found := result.([]byte); {
	case !found && result != nil:
		return failure(history.Unknown, f.unexpected(eval, result))
	case found && string(value) == string(op.ExpectValue):
		got.Applied = true
	default:
		got.Value, got.Found, got.ConditionFailed = value, found, true
	}
	return got
}
