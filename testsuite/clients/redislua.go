package clients

import (
	"context"
	"slices"
	"strconv"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
)

const (
	// luaCommands executes commands, and returns their replies. In ARGV, each command follows the
	// number of its words. The sum of an increment is returned as a string, because Lua would round
	// it to 53 bits.
	luaCommands = `local replies, at = {}, 1
while at <= #ARGV do
	local last = at + ARGV[at]
	local reply = redis.pcall(unpack(ARGV, at + 1, last))
	if type(reply) == 'number' and ARGV[at + 1]:find('CR') then reply = redis.call('GET', ARGV[at + 2]) end
	replies[#replies + 1] = reply
	at = last + 1
end
return replies`

	// luaCompareAndSet returns the value of its key. If that is ARGV[1], it also executes the
	// command in the remaining arguments.
	luaCompareAndSet = `local value = redis.call('GET', KEYS[1])
if value == ARGV[1] then redis.call(unpack(ARGV, 2)) end
return value`
)

// sendInLua executes the commands of items in one script, and returns their replies.
func sendInLua(ctx context.Context, conn *redisConn, items []client.Item, commands []command) []any {
	var keys, args command
	for _, cmd := range commands {
		keys, args = append(keys, cmd[1]), slices.Concat(args, command{strconv.Itoa(len(cmd))}, cmd)
	}
	eval := slices.Concat(command{"EVAL", luaCommands, strconv.Itoa(len(keys))}, keys, args)
	replies := spread(conn.send(ctx, eval)[0], len(items))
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
