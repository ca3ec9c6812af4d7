package inprocess

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/testsuite/clients"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// OracleRedisDialog requires the replies that docs/redis.md and Redis specify for the commands of a
// connection, for SCAN patterns, and for invalid commands.
const OracleRedisDialog = "redis-dialog"

// redisDialog is one connection to a healed cluster, on keys of its own. It ends at the first
// command that the node could not execute.
type redisDialog struct {
	node   *Node
	random *rand.Rand
	conn   net.Conn
	in     *bufio.Reader
	ended  bool
	// name is the name of the connection as a reply, and value is the value of dialogKey.
	name, value string
}

const dialogKey = "dialog/value"

func newRedisDialog(r *Run) *Activity {
	s := r.Stream("redis-dialog")
	if s.IntN(2) == 0 || r.Plan.Upgrade != nil { // the feature level may be too low
		return nil
	}
	return &Activity{Finale: func(ctx context.Context) error {
		n := r.Cluster.FirstLeader()
		if n == nil {
			return nil
		}
		conn, err := r.Operator.Dial(ctx, n.RedisAddress())
		if err != nil {
			return nil // the node may have been removed just now
		}
		defer conn.Close()
		d := &redisDialog{node: n, random: s, conn: conn, in: bufio.NewReader(conn), name: "nil", value: "text"}
		r.noteRedisCommands(d.send("COMMAND"))
		d.expect("OK", "SET", dialogKey, d.value)
		for range 40 {
			plan.Pick(s, d.connection, d.connection, d.invalid, d.invalid, d.invalid, d.transaction)()
		}
		d.expect(d.value, "GET", dialogKey)
		if uint64(n.Status().GetLevel()) >= feature.LevelExpiry { // a dead initial member keeps it lower
			d.expect("-1", "TTL", dialogKey)
		}
		d.scan()
		d.expect("1", "UNLINK", dialogKey)
		d.leave()
		return nil
	}}
}

// exchange sends bytes and returns the reply, or nil once the dialog has ended.
func (d *redisDialog) exchange(data []byte) (reply any) {
	if d.ended {
		return nil
	}
	err := d.conn.SetDeadline(time.Now().Add(5 * time.Second))
	if err == nil {
		_, err = d.conn.Write(data)
	}
	if err == nil {
		reply, err = resp.ReadReply(d.in)
	}
	text := replyText(reply)
	d.ended = err != nil || text == "-UNAVAILABLE" || text == "-UNKNOWN"
	return reply
}

func (d *redisDialog) send(args ...string) any {
	reply := d.exchange(clients.AppendRedisCommand(nil, args...))
	if !d.ended {
		d.node.cluster.run.noteRedisReply(args[0], reply)
	}
	return reply
}

// replyText formats a reply. Of an error, it keeps only the code.
func replyText(reply any) string {
	switch reply := reply.(type) {
	case nil:
		return "nil"
	case resp.Error:
		code, _, _ := strings.Cut(string(reply), " ")
		return "-" + code
	case []byte:
		return string(reply)
	case []any:
		var parts []string
		for _, element := range reply {
			parts = append(parts, replyText(element))
		}
		return "[" + strings.Join(parts, " ") + "]"
	}
	return fmt.Sprint(reply)
}

// expect sends a command. If want begins with "~", the reply only has to contain the rest.
func (d *redisDialog) expect(want string, args ...string) {
	d.compare(d.send(args...), want, args)
}

func (d *redisDialog) compare(reply any, want string, args []string) {
	part, partial := strings.CutPrefix(want, "~")
	switch got := replyText(reply); {
	case d.ended:
	case got == want || partial && strings.Contains(got, part):
		d.node.cluster.run.Count("Redis replies predicted", 1)
	default:
		d.ended = true
		d.node.violate(OracleRedisDialog, "reply", "replied %.200q (%.200v) to %.40q, but the reply is %q", got, reply, args, want)
	}
}

// connection sends a command that does not use the store.
func (d *redisDialog) connection() {
	s := d.random
	name, version := fmt.Sprint("name", s.IntN(100)), strconv.Itoa(2+s.IntN(2))
	c := plan.Pick(s, [][]string{
		{name, "PING", name},
		{"OK", "select", "0"},
		{"OK", "CLIENT", "SETNAME", name},
		{"~proto " + version, "HELLO", version, "SETNAME", name},
		{"~server redis", "HELLO"},
		{d.name, "CLIENT", "GETNAME"},
		{d.name, "client", "getname"},
		{"OK", "CLIENT", "SETINFO", "lib-name", name},
		{"[appendonly yes]", "CONFIG", "GET", "appendonly"},
		{"[]", "CONFIG", "GET", name},
		{"~role:master", "INFO"},
		{"~[mset -3 [write] 1 -1 2]", "COMMAND"},
		{"[[get 2 [readonly] 1 1 1] nil]", "COMMAND", "INFO", "GET", name},
		{"OK", "UNWATCH"},
		{"~[9", "TIME"}, // virtual time begins in the year 2000
	}...)
	d.expect(c[0], c[1:]...)
	if slices.Contains(c, "SETNAME") {
		d.name = name
	}
}

// invalidRedisCommands are rejected if KEY has a value that is not a number.
var invalidRedisCommands = []string{
	"LPUSH KEY v", "A-COMMAND-WITH-A-VERY-LONG-NAME", "FLUSHDB OTHER", "GET", "GET KEY KEY", "PING a b", "SELECT 1", "SELECT x",
	"HELLO 3 SETNAME", "CLIENT TRACKING ON", "CONFIG SET save 1", "COMMAND DOCS", "EXEC", "DISCARD", "SET KEY v NX XX",
	"SET KEY v EX", "SET KEY v EX 0", "SET KEY v PX x", "SET KEY v EX 9 KEEPTTL", "SET KEY v EX 9223372036854775807",
	"SET KEY v OTHER", "SETEX KEY -1 v", "PSETEX KEY x v", "MSET KEY v KEY", "MSETNX KEY v KEY", "GETEX KEY EX",
	"GETEX KEY EX 0", "GETEX KEY PERSIST EX 9", "GETRANGE KEY x 1", "SETRANGE KEY -1 v", "SETRANGE KEY x v",
	"SETRANGE KEY 1048576 v", "INCR KEY", "INCRBY KEY x", "DECRBY KEY x", "EXPIRE KEY x", "EXPIRE KEY 9 NX XX",
	"PEXPIRE KEY 9 GT LT", "EXPIRE KEY 9 OTHER", "SCAN x", "SCAN 0 COUNT", "SCAN 0 COUNT 0", "SCAN 0 OTHER 1",
	"DECRBY KEY -9223372036854775808",
}

// invalid sends a command that must be rejected without any effect.
func (d *redisDialog) invalid() {
	const k = dialogKey
	// many returns a command that is executed in steps, and whose last key is invalid.
	many := func(command string, n int) []string {
		args := []string{command, k}
		for i := range n - 2 {
			args = append(args, k+strconv.Itoa(i))
		}
		return append(args, string(oversizedKey))
	}
	switch s := d.random; s.IntN(20) {
	case 0:
		d.expect("-NOPROTO", "HELLO", "4")
	case 1:
		d.expect("-ERR", plan.Pick(s, []string{"CLIENT", "SETNAME", "a b"}, []string{"SET", string(oversizedKey), "v"})...)
	case 2:
		d.expect("-ERR", plan.Pick(s, many("DEL", 129), many("MGET", 1025), many("EXISTS", 1025))...)
	default:
		d.expect("-ERR", strings.Fields(strings.ReplaceAll(plan.Pick(s, invalidRedisCommands...), "KEY", k))...)
	}
}

// transaction queues a write, which takes effect only if the transaction is neither discarded nor
// aborted.
func (d *redisDialog) transaction() {
	s := d.random
	value, watching := fmt.Sprint("text", s.IntN(100)), s.IntN(3) == 0
	if watching {
		d.expect("OK", "WATCH", dialogKey)
		d.value += "+"
		d.expect("OK", "SET", dialogKey, d.value)
	}
	d.expect("OK", "MULTI")
	d.expect("QUEUED", "SET", dialogKey, value)
	switch end := s.IntN(4); {
	case end == 0:
		d.expect("-ERR", "MULTI")
		d.expect("OK", "DISCARD")
	case end == 1:
		d.expect("-ERR", plan.Pick(s, [][]string{{"LPUSH", dialogKey}, {"GET"}, {"KEYS"}}...)...)
		d.expect("QUEUED", "DEL", dialogKey)
		d.expect("-EXECABORT", "EXEC")
	case watching:
		d.expect("nil", "EXEC")
	default: // an error in one command does not undo the others
		d.expect("QUEUED", "INCRBY", dialogKey, "x")
		d.expect("[OK -ERR]", "EXEC")
		d.value = value
	}
	d.expect(d.value, "GET", dialogKey)
}

// scan compares SCAN with path.Match, whose patterns mean the same for keys without a slash.
func (d *redisDialog) scan() {
	const prefix = "dialog/scan/"
	s := d.random
	draw := func(elements ...string) (text string) {
		for range 1 + s.IntN(2) {
			text += plan.Pick(s, elements...)
		}
		return prefix + text
	}
	var keys []string
	for range 4 {
		keys = append(keys, draw("a", "b", "c", "*"))
		d.expect("OK", "SET", keys[len(keys)-1], "v")
	}
	keys = slices.Compact(slices.Sorted(slices.Values(keys)))
	for range 3 {
		pattern := draw("a", "*", "*", "?", "[a-b]", "[^a]", `\*`, `[\*c]`)
		want := slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
			matches, _ := path.Match(pattern, key)
			return !matches
		})
		var got []string
		for cursor := "0"; !d.ended; {
			args := []string{"SCAN", cursor, "MATCH", pattern, "COUNT", strconv.Itoa(1 + s.IntN(4)), "TYPE", "string"}
			reply := d.send(args...)
			page, _ := reply.([]any)
			if len(page) != 2 {
				d.compare(reply, "a cursor and keys", args)
				break
			}
			if s.IntN(4) == 0 { // as if the reply was lost
				continue
			}
			got = append(got, strings.Fields(strings.Trim(replyText(page[1]), "[]"))...)
			if cursor = replyText(page[0]); cursor == "0" {
				break
			}
		}
		slices.Sort(got)
		d.compare(got, fmt.Sprint(want), []string{"SCAN", "MATCH", pattern})
	}
	for _, key := range keys {
		d.expect("1", "DEL", key)
	}
}

// leave ends the connection with QUIT or with a violation of the protocol. The node must close it.
func (d *redisDialog) leave() {
	d.compare(d.exchange([]byte("PING\r\n")), "PONG", []string{"inline PING"})
	last := plan.Pick(d.random, "QUIT\r\n", "*1\r\n$4\r\nQUIT\r\n", "*x\r\n", "*1\r\n:1\r\n", "*1\r\n$-5\r\n", "*1\r\n$1\r\nabc\r\n", "*1\r\n$999999999999\r\n")
	want := "-ERR"
	if strings.Contains(last, "QUIT") {
		want = "OK"
	}
	d.compare(d.exchange([]byte(last)), want, []string{last})
	if d.ended {
		return
	}
	// The deadline of the last exchange still applies.
	if reply, err := resp.ReadReply(d.in); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		d.node.violate(OracleRedisDialog, "reply", "does not close the connection after %q: the next reply is %v, %v", last, reply, err)
	}
}
