package keydialog

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// socket is a connection to the Redis port, with its model.
type socket struct {
	*connection
	conn net.Conn
	in   *bufio.Reader
	// stopClosing keeps the end of the run from closing the connection.
	stopClosing func() bool
}

// withRedis calls use with a new connection, and then ends it in one of the ways that Redis has.
func (d *Dialog) withRedis(ctx context.Context, use func(*socket)) {
	if s := d.dialRedis(ctx); s != nil {
		defer s.close()
		use(s)
		s.end(ctx)
	}
}

// dialRedis returns a new connection, or nil if the dialog has ended.
func (d *Dialog) dialRedis(ctx context.Context) *socket {
	if d.Ended() {
		return nil
	}
	var conn net.Conn
	var err error
	d.Call(ctx, "a connection to the Redis port", func(ctx context.Context) { conn, err = d.DialRedis(ctx, d.anyNode()) })
	if err != nil {
		d.lose("connecting to the Redis port", err)
		return nil
	}
	c := &connection{Dialog: d, script: fmt.Sprint(LuaCommands, d.Rand.Uint64()), state: state{protocol: 2}}
	s := &socket{c, conn, bufio.NewReader(conn), context.AfterFunc(ctx, func() { _ = conn.Close() })}
	if _, err := conn.Write(AppendCommand(nil, "COMMAND")); err != nil {
		d.lose("sending COMMAND", err)
	}
	if c.table, err = readTable(s.receive(ctx, command{"COMMAND"})); err != nil && !d.Ended() {
		d.Violate("redis/table", "%v", err)
	}
	if len(c.table) == 0 {
		d.lose("COMMAND", io.ErrUnexpectedEOF)
	}
	return s
}

func (s *socket) close() {
	s.stopClosing()
	_ = s.conn.Close() // Nothing that was sent still matters.
}

// lose ends the dialog after an error of its connection.
func (d *Dialog) lose(what string, err error) {
	if !d.Condition.Faults {
		d.Violate("redis/connection", "%s failed: %v", what, err)
	}
	d.End()
}

// AppendCommand appends a Redis command as a client sends it.
func AppendCommand(data []byte, args ...string) []byte {
	data = resp.AppendArray(data, len(args))
	for _, arg := range args {
		data = resp.AppendBulk(data, arg)
	}
	return data
}

// receive reads the reply to a command.
func (s *socket) receive(ctx context.Context, cmd command) (reply any) {
	if s.Ended() {
		return nil
	}
	s.Call(ctx, "Redis "+cmd.name(), func(ctx context.Context) {
		stop := context.AfterFunc(ctx, func() { _ = s.conn.Close() })
		var err error
		reply, err = resp.ReadReply(s.in)
		stop()
		if err != nil {
			s.lose("reading the reply to "+cmd.name(), err)
		}
	})
	return reply
}

// send sends a pipeline, at once or with pauses, and checks each reply. It returns the last one.
func (s *socket) send(ctx context.Context, pipeline ...command) (reply any) {
	if s.Ended() {
		return nil
	}
	// With pauses, some commands arrive when earlier ones have finished, and others are in flight.
	pauses := rand.New(rand.NewPCG(s.Rand.Uint64(), 0))
	longest := dialog.Pick(s.Session, 0, time.Millisecond, 10*time.Millisecond)
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() {
		var data []byte
		for i, cmd := range pipeline {
			data = AppendCommand(data, cmd...)
			if i < len(pipeline)-1 && (longest == 0 || pauses.IntN(3) != 0) {
				continue
			}
			if _, err := s.conn.Write(data); err != nil || !sleep.For(ctx, time.Duration(pauses.Float64()*float64(longest))) {
				return // The reader notices.
			}
			data = nil
		}
	})
	for _, cmd := range pipeline {
		reply = s.receive(ctx, cmd)
		if s.Ended() {
			_ = s.conn.Close() // The writer may be blocked.
			return nil
		}
		shown := fmt.Sprintf("%.60q", cmd[:min(len(cmd), 30)])
		if err := s.check(cmd, reply); err != nil {
			s.Violate("redis/reply", "%s returned %.1000s, but %.1000v", shown, show(reply), err)
		}
		s.Logf("%s returned %s", shown, show(reply))
		s.Checked("Redis " + cmd.name())
		s.Note("Redis "+cmd.name(), codeOf(reply) == "" && !matches(reply, "QUEUED"))
	}
	return reply
}

// end requires that the node closes the connection after QUIT, or after a violation of the
// protocol.
func (s *socket) end(ctx context.Context) {
	last := dialog.Pick(s.Session, "", "QUIT\r\n", "*x\r\n", "*1\r\n:1\r\n", "*1\r\n$-5\r\n", "*1\r\n$1\r\nabc\r\n", "*1\r\n$999999999999\r\n")
	if last == "" {
		s.send(ctx, command{"QUIT"})
	} else if _, err := s.conn.Write([]byte(last)); err == nil && !s.Condition.Faults {
		want := map[bool]any{true: "OK", false: errInvalid}[last == "QUIT\r\n"]
		if got := s.receive(ctx, command{last}); !matches(got, want) {
			s.Violate("redis/reply", "%q returned %s in place of %v", last, show(got), want)
		}
	}
	if s.Ended() || s.Condition.Faults {
		return
	}
	s.Call(ctx, "the end of a Redis connection", func(ctx context.Context) {
		defer context.AfterFunc(ctx, func() { _ = s.conn.Close() })()
		if reply, err := resp.ReadReply(s.in); err == nil {
			s.Violate("redis/reply", "after %q, the node has sent %s", last, show(reply))
		}
	})
}

// commandNames lists the commands that a pipeline may have anywhere. No dialog has a password.
var commandNames = slices.DeleteFunc(slices.Sorted(maps.Keys(syntaxes)), func(name string) bool { return name == "QUIT" || name == "AUTH" })

// anyCommand draws a command. Most are on keys, and those that delete all keys are rare.
func (c *connection) anyCommand() command {
	for {
		name := dialog.Pick(c.Session, commandNames...)
		if c.OneIn(8) {
			name = "SET"
		}
		isRare := isOnConnection(name) || strings.HasPrefix(name, "FLUSH")
		if cmd := c.drawCommand(name); c.usable(cmd) && (!isRare || c.OneIn(4)) {
			return cmd
		}
	}
}

// inAnyForm returns a command alone, in a script, in a transaction, or in both. A node has separate
// code for each of these ways.
func (c *connection) inAnyForm(cmds ...command) []command {
	if c.OneIn(3) {
		cmds = []command{c.inScript(dialog.Pick(c.Session, "EVAL", "EVAL", "EVAL", "EVALSHA", "EVALSHA", "EVAL_RO", "EVALSHA_RO"), cmds...)}
	}
	if !c.OneIn(3) {
		return cmds
	}
	var before []command
	if c.OneIn(2) {
		before = []command{c.drawCommand("WATCH"), c.anyCommand()}
	}
	return slices.Concat(before, []command{{"MULTI"}}, cmds, []command{{dialog.Pick(c.Session, "EXEC", "EXEC", "EXEC", "EXEC", "DISCARD")}})
}

// readBack returns commands that read the keys that others have named. In a random sequence, a
// later write usually hides a wrong effect before anything has read it.
func (c *connection) readBack(cmds []command) (reads []command) {
	for _, key := range c.keysIn(slices.Concat(cmds...)) {
		reads = append(reads, command{"GET", key}, command{"PTTL", key})
	}
	return reads
}

// keysIn returns the words that are keys of the dialog, each once.
func (d *Dialog) keysIn(words []string) (keys []string) {
	for _, word := range words {
		if strings.HasPrefix(word, d.Prefix) && !slices.Contains(keys, word) {
			keys = append(keys, word)
		}
	}
	return keys
}

// RandomPipeline sends one pipeline of random commands.
func (d *Dialog) RandomPipeline(ctx context.Context) { d.pipeline(ctx, 14) }

func (d *Dialog) pipeline(ctx context.Context, steps int) {
	d.withRedis(ctx, func(s *socket) {
		var pipeline []command
		for range steps {
			var cmds []command
			for range dialog.Pick(d.Session, 1, 1, 2, 4) {
				cmds = append(cmds, s.anyCommand())
			}
			pipeline = append(pipeline, s.inAnyForm(cmds...)...)
		}
		s.send(ctx, append(pipeline, command{"DISCARD"})...)
	})
}

// EveryCommand sends each command of the table, and reads its keys after it.
func (d *Dialog) EveryCommand(ctx context.Context) {
	d.withRedis(ctx, func(s *socket) {
		var pipeline []command
		for _, i := range d.Rand.Perm(len(commandNames)) {
			cmd := s.drawCommand(commandNames[i])
			if !d.usable(cmd) {
				continue
			}
			d.Expect("Redis " + cmd.name())
			if d.OneIn(2) {
				pipeline = append(pipeline, command{"SET", d.key(), d.value(), "PX", fmt.Sprint(d.DrawTTL().Milliseconds())})
			}
			pipeline = slices.Concat(pipeline, s.inAnyForm(cmd), s.readBack([]command{cmd}))
			if cmd.name() == "MULTI" {
				pipeline = append(pipeline, command{"EXEC"})
			}
		}
		s.send(ctx, pipeline...)
	})
}

// ManyKeys sends each command that takes any number of keys with more keys than one step takes.
func (d *Dialog) ManyKeys(ctx context.Context, n int) {
	prefix := d.Prefix + "d-many/"
	draw := func(name string, withValues bool) command {
		cmd := command{name}
		for range n {
			cmd = append(cmd, fmt.Sprint(prefix, d.Rand.IntN(2*n)))
			if withValues {
				cmd = append(cmd, fmt.Sprint(len(cmd)))
			}
		}
		return cmd
	}
	d.withRedis(ctx, func(s *socket) {
		s.send(ctx, draw("MSET", true), draw("MSET", true), draw("MSETNX", true), draw("MGET", false), draw("UNLINK", false),
			draw("EXISTS", false), command{"KEYS", prefix + "*"})
		all := command{"DEL", prefix}
		for _, key := range d.Keys.Range(dialog.Prefix(0, prefix)) {
			all = append(all, key)
		}
		if d.Alone && d.OneIn(2) {
			all = command{"FLUSHDB"}
		}
		s.send(ctx, all, command{"KEYS", prefix + "*"})
	})
}

// scanAll follows the cursors of SCAN to their end, and repeats some as if their reply was lost.
func (d *Dialog) scanAll(ctx context.Context) {
	pattern := d.pattern()
	if !d.Condition.Permits(dialog.Prefix(dialog.Read, literalPrefix(pattern))) {
		return
	}
	d.withRedis(ctx, func(s *socket) {
		var got []string
		for cursor := "0"; !d.Ended(); {
			cmd := command{"SCAN", cursor, "MATCH", pattern, "COUNT", fmt.Sprint(1 + d.Rand.IntN(4) + len(d.Keys.entries)/16)}
			if _, err := s.conn.Write(AppendCommand(nil, cmd...)); err != nil {
				d.lose("sending SCAN", err)
			}
			reply := s.receive(ctx, cmd)
			next, page, ok := pageOf(reply)
			if !ok {
				d.Violate("redis/scan", "%q returned %s", cmd, show(reply))
			}
			if d.OneIn(4) {
				continue
			}
			got = append(got, page...)
			if cursor = next; cursor == "0" {
				break
			}
		}
		slices.Sort(got)
		if want := slices.DeleteFunc(d.Keys.All(), func(key string) bool { return !matchesPattern(pattern, key) }); !slices.Equal(got, want) {
			d.Violate("redis/scan", "the pages of %q have %q in place of %q", pattern, got, want)
		}
	})
}
