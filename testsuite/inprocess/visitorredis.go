package inprocess

import (
	"bufio"
	"context"
	"net"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/kv/resp"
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
	args  []string
	needs []access.Need
}

func connectRedis(v *visitor) (func(context.Context), error) {
	v.locked(func() {
		for _, who := range v.secrets {
			if passwordHashes[who.Secret] != nil && v.passwordLogins.Load() > 0 {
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
	return func(context.Context) { plan.Pick(v.random, r.pipeline, r.pipeline, r.transaction)() }, nil
}

// logIn presents the visitor's secret. If that fails, the visitor continues unauthenticated.
func (r *redisVisitor) logIn() {
	args := plan.Pick(r.random, []string{"AUTH"}, []string{"HELLO", "3", "AUTH"})
	if len(args) > 1 || r.hasPassword() || r.random.IntN(2) == 0 {
		args = append(args, r.who.Name.Name)
	}
	replies := r.exchange(guardedCommand{append(args, r.who.Secret), []access.Need{{Permission: access.LogIn}}})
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
		data = resp.AppendArray(data, len(c.args))
		for _, arg := range c.args {
			data = resp.AppendBulk(data, arg)
		}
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
		r.judge(calls[i], redisAdmission(reply))
		if page, _ := reply.([]any); len(page) == 2 && commands[i].args[0] == "SCAN" {
			keys, _ := page[1].([]any)
			for _, key := range keys {
				text, _ := key.([]byte)
				r.received(calls[i], text)
			}
		}
	}
	return replies
}

// redisCommands are the commands of visitors. R, W and U stand for a key that the command needs to
// read, to write, or both.
var redisCommands = []string{
	"GET R", "STRLEN R", "GETRANGE R 0 1", "TYPE R", "TTL R", "MGET R R", "EXISTS R R",
	"SET W 1", "SET W 1", "SET W 1 EX 3600", "SET W 1 KEEPTTL", "SETEX W 3600 1", "MSET W 1 W 1", "DEL W W",
	"SET U 1 NX", "SET U 1 XX", "SET U 1 GET", "GETSET U 1", "GETDEL U", "GETEX U EX 3600", "MSETNX U 1 U 1",
	"INCR U", "APPEND U 1", "SETRANGE U 1 1", "EXPIRE U 3600", "PERSIST U",
}

// command fills in the keys of one of redisCommands.
func (r *redisVisitor) command(pattern string) (c guardedCommand) {
	needs := map[string]func(string) access.Need{"R": mayRead, "W": mayWrite, "U": mayUpdate}
	for arg := range strings.FieldsSeq(pattern) {
		if need := needs[arg]; need != nil {
			arg = r.newKey()
			c.needs = append(c.needs, need(arg))
		}
		c.args = append(c.args, arg)
	}
	return c
}

func (r *redisVisitor) pipeline() {
	var commands []guardedCommand
	for range 1 + r.random.IntN(3) {
		c := r.command(plan.Pick(r.random, redisCommands...))
		if prefix := r.prefix(); r.random.IntN(8) == 0 {
			c = guardedCommand{[]string{"SCAN", "0", "MATCH", prefix + "*"}, []access.Need{mayRead(prefix)}}
		}
		commands = append(commands, c)
	}
	r.exchange(commands...)
}

// transaction queues commands, and waits before EXEC. The permissions at the time of EXEC count.
func (r *redisVisitor) transaction() {
	var needs []access.Need
	if watch := r.command("WATCH R"); r.random.IntN(2) == 0 {
		if redisAdmission(r.exchange(watch)[0]) != admitted {
			r.send(r.command("UNWATCH"))
			return
		}
		needs = watch.needs
	}
	if redisAdmission(r.send(r.command("MULTI"))[0]) != admitted {
		r.leave()
		return
	}
	queued := []guardedCommand{r.command("SET W 1"), r.command(plan.Pick(r.random, "GET R", "SET W 1", "DEL W", "INCR U", "APPEND U 1"))}
	r.send(queued...)
	r.awaitWithdrawal(plan.Pick(r.random, queued...).needs[0])
	c := r.begin("EXEC", append(append(needs, queued[0].needs...), queued[1].needs...)...)
	r.judge(c, redisAdmission(r.send(r.command("EXEC"))[0]))
}
