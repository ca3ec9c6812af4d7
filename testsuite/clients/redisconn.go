package clients

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/keydialog"
)

// command is a Redis command with its arguments.
type command []string

// redisConns are the Redis connections of a client. Its operations share one connection to each
// node, so concurrent operations form a pipeline.
type redisConns struct {
	actor  *actor
	mu     sync.Mutex
	shared map[int]*redisConn
}

// to returns the shared connection to a node.
func (c *redisConns) to(ctx context.Context, node int) (*redisConn, error) {
	c.mu.Lock()
	conn := c.shared[node]
	c.mu.Unlock()
	if conn != nil && conn.ctx.Err() == nil {
		return conn, nil
	}
	fresh, err := c.dial(ctx, node)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	conn = c.shared[node]
	if conn != nil && conn.ctx.Err() == nil { // another operation was faster
		fresh.close(errDisconnected)
		return conn, nil
	}
	if c.shared == nil {
		c.shared = map[int]*redisConn{}
	}
	c.shared[node] = fresh
	return fresh, nil
}

// dial opens a connection that is not shared. The caller must close it. Half of the clients use
// RESP3.
func (c *redisConns) dial(ctx context.Context, node int) (*redisConn, error) {
	r := c.actor.run
	socket, err := r.cfg.DialRedis(ctx, c.actor.number, node)
	if err != nil {
		return nil, err
	}
	conn := &redisConn{run: r, socket: socket, outgoing: make(chan *exchange), awaited: make(chan *exchange, maxExchanges)}
	conn.ctx, conn.close = context.WithCancelCause(r.ctx)
	r.background.Go(conn.write)
	r.background.Go(conn.read)
	r.background.Go(func() {
		<-conn.ctx.Done()
		_ = socket.Close() // nothing that was written still matters
	})
	if c.actor.number%2 == 0 {
		if _, err := replyError(conn.send(ctx, command{"HELLO", "3"})[0]); err != nil {
			conn.close(err)
			return nil, err
		}
	}
	return conn, nil
}

func (c *redisConns) disconnect() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, conn := range c.shared {
		conn.close(errDisconnected)
	}
}

var errDisconnected = errors.New("the client closed the connection")

// maxExchanges limits the exchanges that wait for replies on one connection.
const maxExchanges = 4096

// redisConn is a pipelined connection. It never repeats a command.
type redisConn struct {
	run    *Run
	socket net.Conn
	// ctx ends when the connection is closed or broken.
	ctx   context.Context
	close context.CancelCauseFunc
	// outgoing has the exchanges to send, and awaited those that were sent.
	outgoing, awaited chan *exchange
}

// exchange is a series of commands that are sent together.
type exchange struct {
	commands []command
	replies  chan any
	// notSent says why the commands were never sent, or is nil.
	notSent error
}

// noReply takes the place of the reply to a command that may have been executed, and notSent that
// of a command that was never sent.
type (
	noReply struct{ error }
	notSent struct{ error }
)

// send sends commands without other commands in between, and returns one reply for each.
func (c *redisConn) send(ctx context.Context, commands ...command) []any {
	return c.await(ctx, c.submit(ctx, commands...))
}

// submit is the first half of send. It does not wait for the replies.
func (c *redisConn) submit(ctx context.Context, commands ...command) *exchange {
	x := &exchange{commands: commands, replies: make(chan any, len(commands))}
	select {
	case c.outgoing <- x:
	case <-c.ctx.Done():
		x.notSent = context.Cause(c.ctx)
	case <-ctx.Done():
		x.notSent = ctx.Err()
	}
	return x
}

// await returns one reply for each command of an exchange.
func (c *redisConn) await(ctx context.Context, x *exchange) []any {
	commands := x.commands
	replies := make([]any, 0, len(commands))
	fill := func(with any) []any {
		for len(replies) < len(commands) {
			replies = append(replies, with)
		}
		return replies
	}
	if x.notSent != nil {
		return fill(notSent{x.notSent})
	}
	for len(replies) < len(commands) {
		select {
		case reply := <-x.replies:
			replies = append(replies, reply)
		case <-c.ctx.Done():
			if len(x.replies) == 0 {
				return fill(noReply{context.Cause(c.ctx)})
			}
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.DeadlineExceeded) { // the connection may be dead
				c.close(ctx.Err())
			}
			return fill(noReply{ctx.Err()})
		}
	}
	return replies
}

func (c *redisConn) write() {
	for {
		var x *exchange
		select {
		case x = <-c.outgoing:
		case <-c.ctx.Done():
			return
		}
		var data []byte
		for _, cmd := range x.commands {
			data = keydialog.AppendCommand(data, cmd...)
		}
		select {
		case c.awaited <- x:
		case <-c.ctx.Done():
			return
		}
		if _, err := c.socket.Write(data); err != nil {
			c.close(err)
		}
	}
}

// read passes each reply to the oldest exchange that lacks one. It also reads while no command is
// pending, so that it notices the end of the connection.
func (c *redisConn) read() {
	in := bufio.NewReader(c.socket)
	var x *exchange
	for missing := 0; ; missing-- {
		reply, err := resp.ReadReply(in)
		if err != nil {
			c.close(err)
			return
		}
		if missing == 0 {
			select {
			case x = <-c.awaited:
				missing = len(x.commands)
			default: // such as the rejection of a new connection
				c.close(fmt.Errorf("a reply without a command: %v", reply))
				return
			}
		}
		if replied := c.run.cfg.RedisReplied; replied != nil {
			replied(x.commands[len(x.commands)-missing][0], reply)
		}
		x.replies <- reply
	}
}

// replyError classifies a reply by "Errors" in docs/reference/redis.md (REAL-3). The first word of
// an error reply is its code.
func replyError(reply any) (history.Outcome, error) {
	switch reply := reply.(type) {
	case notSent:
		return history.Failed, reply
	case noReply:
		return history.Unknown, reply
	case resp.Error:
		switch code, _, _ := strings.Cut(string(reply), " "); code {
		case "UNAVAILABLE", "ERR", "NOAUTH", "WRONGPASS", "NOPERM", "EXECABORT":
			return history.Failed, reply
		}
		return history.Unknown, reply
	}
	return history.OK, nil
}
