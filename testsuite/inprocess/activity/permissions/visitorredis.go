package permissions

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/keydialog"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/permissions/access"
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

func connectRedis(v *visitor) ([]action, error) {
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
	return []action{r.anyCommand, r.anyCommand, r.transaction, r.transaction, r.switchUser, r.useScripts, r.useCursors}, nil
}

// logIn presents the visitor's secret. If that fails, the visitor continues unauthenticated.
func (r *redisVisitor) logIn() {
	args := plan.Pick(r.random, []string{"AUTH"}, []string{"HELLO", "3", "AUTH"})
	if len(args) > 1 || r.hasPassword() || r.random.IntN(2) == 0 {
		args = append(args, r.who.Name.Name)
	}
	replies := r.exchange(guardedCommand{args: append(args, r.who.Secret), needs: []access.Need{{Permission: access.LogIn}}})
	r.run.NoteRedisReply(args[0], replies[0])
	if redisAdmission(replies[0]) != admitted {
		r.who = access.Principal{}
	}
}

// redisAdmission classifies a reply by "Errors" in docs/reference/redis.md. The first word of an
// error reply is its code.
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
		data = keydialog.AppendCommand(data, c.args...)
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

// command fills in the arguments of a command. R and W stand for a key that it needs to read or to
// write, and P for a pattern.
func (r *redisVisitor) command(pattern string) (c guardedCommand) {
	for arg := range strings.FieldsSeq(pattern) {
		switch arg {
		case "R":
			arg = r.key(access.Read)
			c.needs = append(c.needs, mayRead(arg))
		case "W":
			arg = r.key(access.Write)
			c.needs = append(c.needs, mayWrite(arg))
		case "P":
			zone := r.zone(access.Read)
			arg, c.needs = zone+"*", append(c.needs, mayRead(zone))
		}
		c.args = append(c.args, arg)
	}
	return c
}

func (r *redisVisitor) anyCommand(context.Context) {
	c := r.command(plan.Pick(r.random, "GET R", "SET W 1", "KEYS P"))
	r.exchange(plan.Pick(r.random, c, c, evalOf(c)))
}

// evalOf returns a script that executes a command.
func evalOf(c guardedCommand) guardedCommand {
	c.args = append([]string{"EVAL", "return redis.pcall(unpack(ARGV))", "0"}, c.args...)
	return c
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
	script, own := evalOf(r.command("SET W 1")), r.who
	c := r.begin("a script before AUTH", script.needs...)
	replies := r.send(script, guardedCommand{args: []string{"AUTH", other.Secret}})
	r.check(c, replies[0])
	if redisAdmission(replies[1]) != admitted {
		return
	}
	r.run.NoteRedisReply("AUTH", replies[1])
	r.who = other
	r.exchange(r.command("SET W 1"))
	if redisAdmission(r.send(guardedCommand{args: []string{"AUTH", own.Secret}})[0]) == admitted {
		r.who = own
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
		watch := r.command("WATCH R")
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
	queued := []guardedCommand{r.command("SET W 1"), r.command(plan.Pick(r.random, "GET R", "SET W 1", "DEL W"))}
	r.send(queued...)
	r.awaitWithdrawal(plan.Pick(r.random, queued...).needs[0])
	c := r.begin("EXEC", slices.Concat(needs, queued[0].needs, queued[1].needs)...)
	r.judge(c, redisAdmission(r.send(r.command("EXEC"))[0]))
}
