package clients

import (
	"context"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/keydialog"
)

// luaCompareAndSet returns the value of its key. If that is ARGV[1], it also executes the command
// in the remaining arguments.
const luaCompareAndSet = `local value = redis.call('GET', KEYS[1])
if value == ARGV[1] then redis.call(unpack(ARGV, 2)) end
return value`

// stoppedAtError reports whether a reply is the error that keydialog.StopAtError raises.
func stoppedAtError(reply any) bool {
	text, _ := reply.(resp.Error)
	return strings.HasPrefix(string(text), "STOPPED ")
}

// evalSteps returns EVAL or EVAL_RO, with a script that executes commands.
func evalSteps(name string, declared []string, ending string, steps []command) command {
	eval := command{name, keydialog.LuaCommands, strconv.Itoa(len(declared))}
	eval = append(append(eval, declared...), ending)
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
	replies := spread(conn.send(ctx, evalSteps("EVAL", keys, keydialog.ExactSums, commands))[0], len(items))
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
