package clients

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// redisFront executes operations with Redis commands on one node.
type redisFront struct {
	*actor
	node int
}

func (redisFront) name() string { return "Redis" }

func (redisFront) supports(op *client.Op) bool {
	items := itemsOf(op)
	for i := range items {
		it := &items[i]
		switch it.Kind {
		case client.KindGet, client.KindPut, client.KindDelete, client.KindExpire:
		case client.KindPutIfAbsent, client.KindCASValue, client.KindIncrement:
			if len(op.Items) > 0 { // in MULTI, a command that fails does not stop the others
				return false
			}
		default:
			return false
		}
		if it.Lease != 0 || it.ExpireIf != 0 || it.ReadTTL || it.Kind == client.KindIncrement && !it.KeepTTL {
			return false
		}
	}
	return len(items) > 0 && !op.Stale
}

func (f redisFront) do(ctx context.Context, s *rand.Rand, op *client.Op) reply {
	if op.Kind == client.KindCASValue && s.IntN(2) == 0 {
		return f.compareAndSetInLua(ctx, op)
	} else if op.Kind == client.KindCASValue {
		return f.compareAndSet(ctx, op)
	}
	conn, err := f.redis.to(ctx, f.node)
	if err != nil {
		return failure(history.Failed, err)
	}
	items := itemsOf(op)
	var commands []command
	for i := range items {
		commands = append(commands, commandOf(s, &items[i]))
	}
	var replies []any
	inTransaction := false
	switch merged := mergeCommands(op); {
	case merged != nil && s.IntN(2) == 0:
		replies = spread(conn.send(ctx, merged)[0], len(items))
		commands = slices.Repeat([]command{{merged[0][1:]}}, len(items)) // GET or SET
	case (op.Kind == client.KindBatch || len(op.Items) == 0) && s.IntN(4) == 0:
		replies, inTransaction = sendInLua(ctx, conn, items, commands), true
	case op.Kind == client.KindBatch || len(op.Items) == 0 && s.IntN(8) == 0:
		replies, inTransaction = spread(last(conn.send(ctx, inMulti(commands...)...)), len(items)), true
	default:
		replies = conn.send(ctx, commands...)
	}
	got := f.replyOf(op, commands, replies)
	got.inTransaction = inTransaction
	return got
}

// mergeCommands returns the MGET or MSET for an operation on several keys, or nil.
func mergeCommands(op *client.Op) command {
	gets, puts := command{"MGET"}, command{"MSET"}
	for i := range op.Items {
		switch it := &op.Items[i]; {
		case it.Kind == client.KindGet && op.Kind == client.KindMultiGet: // a large MGET is not atomic
			gets = append(gets, string(it.Key))
		case it.Kind == client.KindPut && it.TTL == 0 && !it.KeepTTL:
			puts = append(puts, string(it.Key), string(it.Value))
		}
	}
	switch n := len(op.Items); {
	case n > 0 && len(gets) == 1+n:
		return gets
	case n > 0 && len(puts) == 1+2*n:
		return puts
	}
	return nil
}

func inMulti(commands ...command) []command {
	return slices.Concat([]command{{"MULTI"}}, commands, []command{{"EXEC"}})
}

func last(replies []any) any { return replies[len(replies)-1] }

// spread returns the n elements of an array. Any other reply, such as an error, is repeated.
func spread(reply any, n int) []any {
	if elements, ok := reply.([]any); ok && len(elements) == n {
		return elements
	}
	return slices.Repeat([]any{reply}, n)
}

// commandOf returns one of the commands that execute an item.
func commandOf(s *rand.Rand, it *client.Item) command {
	key, value, ms := string(it.Key), string(it.Value), strconv.FormatInt(millis(it.TTL), 10)
	switch it.Kind {
	case client.KindGet:
		return command{plan.Pick(s, "GET", "GET", "get", "GETEX"), key}
	case client.KindDelete:
		return command{plan.Pick(s, "DEL", "UNLINK", "GETDEL"), key}
	case client.KindIncrement:
		if it.Delta == 1 {
			return command{"INCR", key}
		}
		if it.Delta > 0 && s.IntN(2) == 0 {
			return command{"DECRBY", key, strconv.FormatInt(-it.Delta, 10)}
		}
		return command{"INCRBY", key, strconv.FormatInt(it.Delta, 10)}
	case client.KindExpire:
		if it.TTL == 0 {
			return command{"PERSIST", key}
		}
		return command{"PEXPIRE", key, ms}
	case client.KindPutIfAbsent:
		return append(setCommand(it), "NX", "GET")
	default:
	}
	switch {
	case it.TTL > 0 && s.IntN(2) == 0:
		return command{"PSETEX", key, ms, value}
	case it.TTL == 0 && !it.KeepTTL && s.IntN(4) == 0:
		return command{"GETSET", key, value}
	}
	return setCommand(it)
}

func setCommand(it *client.Item) command {
	cmd := command{"SET", string(it.Key), string(it.Value)}
	switch {
	case it.KeepTTL:
		return append(cmd, "KEEPTTL")
	case it.TTL%time.Second != 0:
		return append(cmd, "PX", strconv.FormatInt(millis(it.TTL), 10))
	case it.TTL != 0:
		return append(cmd, "EX", strconv.Itoa(int(it.TTL/time.Second)))
	}
	return cmd
}

// replyOf converts the replies to the commands of an operation's items.
func (f redisFront) replyOf(op *client.Op, commands []command, replies []any) reply {
	got := reply{outcome: history.OK}
	for i, it := range itemsOf(op) {
		res := client.ItemResult{Outcome: client.OK}
		outcome, err := replyError(replies[i])
		if err == nil && !readItem(&it, commands[i], replies[i], &res) {
			outcome, err = history.Unknown, f.unexpected(commands[i], replies[i])
		}
		if err != nil {
			res = (client.ItemResult{Outcome: client.Failed, Err: err})
			if outcome == history.Unknown && it.Kind != client.KindGet {
				res.Outcome = client.Unknown
			}
			if got.err != nil && got.outcome != outcome || got.err == nil && i > 0 {
				outcome = history.Unknown
			}
			got.outcome, got.err = outcome, err
		} else if got.err != nil {
			got.outcome = history.Unknown
		}
		got.Items = append(got.Items, res)
	}
	got.ItemResult = got.Items[0]
	if len(op.Items) == 0 || op.Kind == client.KindBatch && got.err != nil {
		got.Items = nil
	}
	got.ConditionFailed = op.Kind == client.KindPutIfAbsent && got.Found
	return got
}

// readItem converts the reply to the command of an item, and reports whether its type is right.
func readItem(it *client.Item, cmd command, reply any, res *client.ItemResult) bool {
	value, isValue := reply.([]byte)
	number, isNumber := reply.(int64)
	isValue = isValue || reply == nil
	switch {
	case it.Kind == client.KindGet, it.Kind == client.KindPutIfAbsent:
		res.Found, res.Value, res.Applied = reply != nil, value, it.Kind != client.KindGet && reply == nil
		return isValue
	case cmd[0] == "GETDEL":
		res.Found, res.Applied = reply != nil, reply != nil
		return isValue
	case it.Kind == client.KindDelete, it.Kind == client.KindExpire:
		res.Found, res.Applied = number == 1, number == 1
		return isNumber && (number == 0 || number == 1)
	case cmd[0] == "APPEND": // it.Value is the whole value
		res.Applied = true
		return number == int64(len(it.Value))
	case it.Kind == client.KindIncrement:
		res.Applied, res.Value = true, strconv.AppendInt(nil, number, 10)
		return isNumber
	}
	res.Applied = true
	return reply == "OK" || cmd[0] == "GETSET" && isValue
}

// unexpected reports a reply that the command cannot have, and returns it as an error.
func (f redisFront) unexpected(cmd command, reply any) error {
	err := fmt.Errorf("node %d replied %.60q to %.60q", f.node, fmt.Sprint(printable(reply)), cmd)
	f.run.violate(OracleRedis, "reply", "client %d: %v", f.number, err)
	return err
}

// printable replaces the byte slices in a reply with strings.
func printable(reply any) any {
	switch reply := reply.(type) {
	case []byte:
		return string(reply)
	case []any:
		out := make([]any, len(reply))
		for i := range reply {
			out[i] = printable(reply[i])
		}
		return out
	}
	return reply
}

var errWatchedKeyChanged = errors.New("a watched key has changed")

// optimistic watches and reads keys on a connection of its own, and then executes the commands that
// decide returns between MULTI and EXEC. It returns their replies, or nil if there are no commands.
func (f redisFront) optimistic(ctx context.Context, keys []string, decide func(values []any) []command) ([]any, reply) {
	conn, err := f.redis.dial(ctx, f.node)
	if err != nil {
		return nil, failure(history.Failed, err)
	}
	defer conn.close(errDisconnected)
	replies := conn.send(ctx, append(command{"WATCH"}, keys...), append(command{"MGET"}, keys...))
	for _, r := range replies {
		if _, err := replyError(r); err != nil {
			return nil, failure(history.Failed, err)
		}
	}
	commands := decide(spread(replies[1], len(keys)))
	if commands == nil {
		return nil, reply{outcome: history.OK}
	}
	result := last(conn.send(ctx, inMulti(commands...)...))
	if result == nil {
		return nil, failure(history.Failed, errWatchedKeyChanged)
	}
	if outcome, err := replyError(result); err != nil {
		return nil, failure(outcome, err)
	}
	return spread(result, len(commands)), reply{outcome: history.OK}
}

// compareAndSet implements compare-and-set by value with WATCH. WATCH does not notice that a
// missing key is created and deleted again, but the expected value was written before the operation
// began.
func (f redisFront) compareAndSet(ctx context.Context, op *client.Op) reply {
	var actual client.ItemResult
	set := setCommand(&itemsOf(op)[0])
	replies, got := f.optimistic(ctx, []string{string(op.Key)}, func(values []any) []command {
		if actual.Value, actual.Found = values[0].([]byte); actual.Found && string(actual.Value) == string(op.ExpectValue) {
			return []command{set}
		}
		return nil
	})
	switch {
	case got.err != nil:
	case replies == nil:
		got.ItemResult, got.ConditionFailed = actual, true
	case replies[0] != "OK":
		return failure(history.Unknown, f.unexpected(set, replies[0]))
	default:
		got.Applied = true
	}
	return got
}
