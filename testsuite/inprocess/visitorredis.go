package inprocess

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/access"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// redisVisitor sends Redis commands to one node.
type redisVisitor struct {
	*visitor
	conn net.Conn
	in   *bufio.Reader
}

// guardedCommand is a Redis command with the permissions that it needs.
type guardedCommand struct {
	args, keys []string
	needs      []access.Need
}

func connectRedis(v *visitor) ([]action, error) {
	v.locked(func() {
		for _, who := range v.secrets {
			if passwordHashes[who.Secret] != nil && v.passwordLogins.Load() > 0 && v.tour == nil {
				v.who = who
			}
		}
	})
	if v.who.Role != access.User || v.hasPassword() && v.passwordLogins.Add(-1) < 0 {
		v.who.Secret = "" // only users log in with a secret
	}
	if err := v.install(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(v.lasts, time.Second)
	defer cancel()
	conn, err := v.machine.Dial(ctx, v.node.RedisAddress())
	if err != nil {
		return nil, err
	}
	v.closeOnLeaving(conn.Close)
	r := &redisVisitor{visitor: v, conn: conn, in: bufio.NewReader(conn)}
	if v.who.Secret != "" {
		r.logIn()
	}
	actions := []action{
		{do: r.transaction, waits: true},
		{do: r.transaction, waits: true},
		{do: r.switchUser},
		{do: r.info},
		{do: r.useScripts, shares: true},
		{do: r.useCursors, shares: true},
	}
	for _, send := range []func(string){r.alone, r.inMulti, r.inScript} {
		actions = append(actions, actionsOf(redisCommands, func(_ context.Context, pattern string) { send(pattern) })...)
	}
	return actions, nil
}

// logIn presents the visitor's secret. If that fails, the visitor continues unauthenticated.
func (r *redisVisitor) logIn() {
	args := plan.Pick(r.random, []string{"AUTH"}, []string{"HELLO", "3", "AUTH"})
	if len(args) > 1 || r.hasPassword() || r.random.IntN(2) == 0 {
		args = append(args, r.who.Name.Name)
	}
	replies := r.exchange(guardedCommand{args: append(args, r.who.Secret), needs: []access.Need{{Permission: access.LogIn}}})
	r.run.noteRedisReply(args[0], replies[0])
	if redisAdmission(replies[0]) != admitted {
		r.who = access.Principal{}
	}
}

// redisAdmission classifies a reply by "Errors" in docs/redis.md. The first word of an error reply
// is its code.
func redisAdmission(reply any) admission {
	switch reply := reply.(type) {
	case resp.Error:
		if code, _, _ := strings.Cut(string(reply), " "); code == "NOAUTH" || code == "WRONGPASS" || code == "NOPERM" {
			return denied
		}
		return undetermined
	case error:
		return undetermined
	}
	return admitted
}

// send sends a pipeline, and returns a reply or an error for each command. After an error the
// visitor leaves.
func (r *redisVisitor) send(commands ...guardedCommand) (replies []any) {
	var data []byte
	for _, c := range commands {
		data = clients.AppendRedisCommand(data, c.args...)
	}
	err := r.conn.SetDeadline(time.Now().Add(2 * time.Second))
	if err == nil {
		_, err = r.conn.Write(data)
	}
	for range commands {
		var reply any
		if err == nil {
			reply, err = resp.ReadReply(r.in)
		}
		if err != nil {
			reply = err
			r.leave()
		}
		replies = append(replies, reply)
	}
	return replies
}

// exchange sends a pipeline, and checks each reply.
func (r *redisVisitor) exchange(commands ...guardedCommand) []any {
	var calls []*guardedCall
	for _, c := range commands {
		calls = append(calls, r.begin(strings.Join(c.args, " "), c.needs...))
	}
	replies := r.send(commands...)
	for i, reply := range replies {
		r.check(calls[i], reply)
	}
	return replies
}

// check checks whether a command was allowed, and the keys in its reply.
func (r *redisVisitor) check(c *guardedCall, reply any) {
	r.judge(c, redisAdmission(reply))
	for pending := []any{reply}; len(pending) > 0; pending = pending[1:] {
		switch element := pending[0].(type) {
		case []any:
			pending = append(pending, element...)
		case []byte:
			if bytes.HasPrefix(element, []byte(guardedKeys)) {
				r.received(c, element)
			}
		}
	}
}

// redisCommands are the commands of visitors. R, W and U stand for a key that the command needs to
// read, to write, or both, and E for the empty key. The words that begin with P are patterns.
var redisCommands = []string{
	"GET R", "GET E", "STRLEN R", "GETRANGE R 0 1", "TYPE R", "TTL R", "PTTL R", "MGET R R", "MGET R E", "EXISTS R R", "TOUCH R R",
	"SET W 1", "SET W 1 EX 3600", "SET W 1 KEEPTTL", "SETEX W 3600 1", "PSETEX W 3600000 1", "MSET W 1 W 1", "DEL W W", "UNLINK W",
	"SET U 1 NX", "SET U 1 XX", "SET U 1 GET", "SETNX U 1", "GETSET U 1", "GETDEL U", "GETEX U EX 3600", "MSETNX U 1 U 1",
	"INCR U", "DECR U", "INCRBY U 1", "DECRBY U 1", "INCRBYFLOAT U 1", "APPEND U 1", "SETRANGE U 1 1",
	"EXPIRE U 3600", "PEXPIRE U 3600000", "EXPIREAT U 4000000000", "PEXPIREAT U 4000000000000", "PERSIST U",
	"RENAME U U", "RENAMENX U U", "COPY R U",
	"SCAN 0 MATCH P*", "SCAN 0 MATCH P?", "KEYS P*", "KEYS P?", "KEYS P[", "DBSIZE", "FLUSHDB", "FLUSHALL",
}

// emptyRedisKey is the name under which grants apply to the empty key.
const emptyRedisKey = "\x00redis-empty-key:7c1e5b0a94d3426f8e27b6d0c35f19a8"

// command fills in the keys of one of redisCommands. It needs the permission also on each of them.
func (r *redisVisitor) command(pattern string, also access.Permission) (c guardedCommand) {
	needs := map[string]access.Permission{"R": access.Read, "W": access.Write, "U": access.ReadWrite}
	for arg := range strings.FieldsSeq(pattern) {
		switch arg {
		case "R", "W", "U":
			p := needs[arg] | also
			arg = r.key(p)
			c.needs, c.keys = append(c.needs, access.Need{Permission: p, Key: arg}), append(c.keys, arg)
		case "E":
			arg, c.needs, c.keys = "", append(c.needs, mayRead(emptyRedisKey)), append(c.keys, "")
		case "P*":
			zone := r.zone("", access.Read)
			arg, c.needs = zone+"*", append(c.needs, mayRead(zone))
		case "P?", "P[": // the last byte of the zone is not literal
			parent := parentOf(r.zone("", access.Read))
			arg, c.needs = parent+map[string]string{"P?": "?*", "P[": "[/b]*"}[arg], append(c.needs, mayRead(parent))
		case "DBSIZE":
			c.needs = append(c.needs, mayRead(""))
		case "FLUSHDB", "FLUSHALL":
			if !r.certainlyLacks(mayUpdate("")) {
				return r.command("SET W 1", also)
			}
			c.needs = append(c.needs, mayUpdate(""))
		}
		c.args = append(c.args, arg)
	}
	return c
}

func (r *redisVisitor) alone(pattern string) { r.exchange(r.command(pattern, 0)) }

// inMulti sends a command in a transaction, sometimes within a script.
func (r *redisVisitor) inMulti(pattern string) {
	command := r.command(pattern, 0)
	if r.random.IntN(4) == 0 {
		command = evalOf(command, nil)
	}
	c := r.begin("a transaction with "+strings.Join(command.args, " "), command.needs...)
	replies := r.send(r.command("MULTI", 0), command, r.command("EXEC", 0))
	if results, _ := replies[2].([]any); len(results) == 1 {
		r.check(c, results[0])
	} else if redisAdmission(replies[1]) == denied || redisAdmission(replies[2]) == denied {
		r.judge(c, denied)
	}
}

// guardedScript reads its declared keys, and then executes the command in its arguments.
const guardedScript = `if #ARGV % 2 == 0 then for _, key in ipairs(KEYS) do redis.call('GET', key) end end
return redis.pcall(unpack(ARGV))`

// evalOf returns a script that executes a command, and that declares keys.
func evalOf(c guardedCommand, keys []string) guardedCommand {
	c.args = slices.Concat([]string{"EVAL", guardedScript, strconv.Itoa(len(keys))}, keys, c.args)
	return c
}

// inScript sends a command in a script. That needs the permission to read the declared keys.
func (r *redisVisitor) inScript(pattern string) {
	if r.random.IntN(2) == 0 {
		r.exchange(evalOf(r.command(pattern, 0), nil))
		return
	}
	c := r.command(pattern, access.Read)
	r.exchange(evalOf(c, c.keys))
}

// switchUser logs in as another user right after a script, which must keep the permissions of its
// sender, and then logs in as before.
func (r *redisVisitor) switchUser(context.Context) {
	var other access.Principal
	r.locked(func() {
		for _, who := range r.secrets {
			if who.Role == access.User && who.Name != r.who.Name && passwordHashes[who.Secret] == nil {
				other = who
			}
		}
	})
	if other.Secret == "" || r.who.Secret == "" || r.hasPassword() {
		return
	}
	script, own := evalOf(r.command("SET W 1", 0), nil), r.who
	c := r.begin("a script before AUTH", script.needs...)
	replies := r.send(script, guardedCommand{args: []string{"AUTH", other.Secret}})
	r.check(c, replies[0])
	if redisAdmission(replies[1]) != admitted {
		return
	}
	r.run.noteRedisReply("AUTH", replies[1])
	r.who = other
	r.alone("SET W 1")
	if redisAdmission(r.send(guardedCommand{args: []string{"AUTH", own.Secret}})[0]) == admitted {
		r.who = own
	}
}

// info asks for the number of keys, which plain INFO must omit instead of failing.
func (r *redisVisitor) info(context.Context) {
	r.exchange(guardedCommand{args: []string{"INFO", "keyspace"}, needs: []access.Need{mayRead("")}})
	c := r.begin("INFO with the number of keys", mayRead(""))
	if text, _ := r.send(r.command("INFO", 0))[0].([]byte); bytes.Contains(text, []byte("db0:")) {
		r.judge(c, admitted)
	}
}

// useScripts looks for the cached script of another user, and loads one of its own.
func (r *redisVisitor) useScripts(context.Context) {
	if other, found := r.foreign("script"); found && other.node == r.node {
		if redisAdmission(r.send(guardedCommand{args: []string{"EVALSHA", other.value.(string), "0"}})[0]) == admitted {
			r.violate("leak", "%v ran a script that %v has loaded", r.who.Name, other.owner)
		}
		r.run.Count("scripts of other users tried", 1)
	}
	if sha, ok := r.send(guardedCommand{args: []string{"SCRIPT", "LOAD", fmt.Sprint("return ", r.keys.Add(1))}})[0].([]byte); ok {
		r.leaveBehind("script", string(sha))
	}
}

// useCursors tries to continue the scan of another user, and begins one of its own.
func (r *redisVisitor) useCursors(context.Context) {
	scan := func(cursor string) (page []any) {
		page, _ = r.send(guardedCommand{args: []string{"SCAN", cursor, "MATCH", guardedZones[0] + "*", "COUNT", "1"}})[0].([]any)
		return page
	}
	if other, found := r.foreign("cursor"); found && other.node == r.node {
		if scan(other.value.(string)) != nil {
			r.violate("leak", "%v continued a scan of %v", r.who.Name, other.owner)
		}
		r.run.Count("cursors of other users tried", 1)
	}
	if page := scan("0"); len(page) == 2 {
		if cursor, _ := page[0].([]byte); string(cursor) != "0" {
			r.leaveBehind("cursor", string(cursor))
		}
	}
}

// transaction queues commands, and waits before EXEC. The permissions at the time of EXEC count.
func (r *redisVisitor) transaction(context.Context) {
	var needs []access.Need
	if r.random.IntN(2) == 0 {
		watch := r.command("WATCH R", 0)
		if redisAdmission(r.exchange(watch)[0]) != admitted {
			r.send(r.command("UNWATCH", 0))
			return
		}
		needs = watch.needs
	}
	if redisAdmission(r.send(r.command("MULTI", 0))[0]) != admitted {
		r.leave()
		return
	}
	queued := []guardedCommand{r.command("SET W 1", 0), r.command(plan.Pick(r.random, "GET R", "SET W 1", "DEL W", "INCR U", "APPEND U 1"), 0)}
	r.send(queued...)
	r.awaitWithdrawal(plan.Pick(r.random, queued...).needs[0])
	c := r.begin("EXEC", slices.Concat(needs, queued[0].needs, queued[1].needs)...)
	r.judge(c, redisAdmission(r.send(r.command("EXEC", 0))[0]))
}
