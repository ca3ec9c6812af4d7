package redis

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/attack/driver"
)

// rejections are the codes of the errors with which Redis refuses to execute a command.
var rejections = []string{
	"ASK", "BUSY", "CLUSTERDOWN", "CROSSSLOT", "EXECABORT", "LOADING", "MASTERDOWN", "MISCONF", "MOVED",
	"NOAUTH", "NOPERM", "NOREPLICAS", "OOM", "READONLY", "TRYAGAIN", "WRONGPASS", "WRONGTYPE",
}

// serverError is an error reply.
type serverError string

func (e serverError) Error() string { return fmt.Sprintf("%.500s", string(e)) }

// classify returns the error for an error reply to a whole command or transaction.
func classify(text string, failed []string) error {
	err := serverError(text)
	if strings.HasPrefix(text, "ERR unknown command") {
		return driver.Fatalf("%w (check the settings port and mode; a server without sets and lists needs strings: true)", err)
	}
	if code, _, _ := strings.Cut(text, " "); slices.Contains(rejections, code) {
		return driver.Failed(err, "Redis does not execute a command that it rejects with "+code)
	}
	for _, prefix := range failed {
		if strings.HasPrefix(text, prefix) {
			return driver.Failed(err, fmt.Sprintf("%q is listed in the setting failed", prefix))
		}
	}
	return err
}

// conn is a connection to one server.
type conn struct {
	address string
	socket  net.Conn
	reader  *bufio.Reader
	failed  []string
	closed  bool
	// asking makes call send ASKING before each command.
	asking bool
}

func (c *conn) close() {
	c.closed = true
	c.socket.Close()
}

// exchange sends commands in one write, and returns their replies, including error replies.
func (c *conn) exchange(ctx context.Context, commands ...command) (replies []reply, err error) {
	if ctx.Err() != nil {
		return nil, driver.Failed(ctx.Err(), driver.NotSent)
	}
	stop := context.AfterFunc(ctx, func() { c.socket.Close() })
	defer func() {
		if !stop() || err != nil {
			c.close()
		}
		if err != nil && ctx.Err() != nil {
			err = ctx.Err()
		}
	}()
	var request []byte
	for _, cmd := range commands {
		request = appendCommand(request, cmd)
	}
	if _, err := c.socket.Write(request); err != nil {
		return nil, err
	}
	p := parser{r: c.reader, budget: maxReply}
	for range commands {
		r, err := p.read(0)
		if err != nil {
			return nil, err
		}
		replies = append(replies, r)
	}
	if c.reader.Buffered() > 0 {
		return nil, errors.New("the server sent more replies than there were commands")
	}
	return replies, nil
}

// call executes one command, whose reply must have the given type.
func (c *conn) call(ctx context.Context, kind byte, cmd ...string) (reply, error) {
	commands := []command{cmd}
	if c.asking {
		commands = []command{{"ASKING"}, cmd}
	}
	replies, err := c.exchange(ctx, commands...)
	if err != nil {
		return reply{}, err
	}
	r := replies[len(replies)-1]
	if r.kind == typeError {
		return r, classify(r.text, c.failed)
	}
	if r.null {
		return r, nil
	}
	return r, r.expect(kind)
}

// errWatch is the error of a transaction that was discarded because of WATCH.
var errWatch = driver.Failed(errors.New("the watched key changed"), "EXEC returned null")

// transact executes commands between MULTI and EXEC, and returns their replies.
func (c *conn) transact(ctx context.Context, commands ...command) (replies []reply, err error) {
	defer func() {
		if err != nil && err != errWatch {
			c.close()
		}
	}()
	// MULTI is not pipelined: if it were rejected, the commands would be executed one by one.
	if _, err := c.call(ctx, typeStatus, "MULTI"); err != nil {
		return nil, driver.Unsent(err)
	}
	replies, err = c.exchange(ctx, append(slices.Clip(commands), command{"EXEC"})...)
	if err != nil {
		return nil, err
	}
	exec := replies[len(commands)]
	switch {
	case exec.kind == typeError:
		return nil, c.aborted(replies[:len(commands)], exec.text)
	case exec.null:
		return nil, errWatch
	case len(exec.elements) != len(commands):
		return nil, fmt.Errorf("EXEC returned %d replies for %d commands", len(exec.elements), len(commands))
	}
	for _, r := range exec.elements {
		if r.kind == typeError {
			return nil, fmt.Errorf("a command of the transaction failed: %.500s", r.text)
		}
	}
	return exec.elements, nil
}

// aborted returns the error for an error reply to EXEC. After EXECABORT it reports the command that
// could not be queued, whose reply has the reason.
func (c *conn) aborted(queued []reply, text string) error {
	i := slices.IndexFunc(queued, func(r reply) bool { return r.kind == typeError })
	if i < 0 || !strings.HasPrefix(text, "EXECABORT") {
		return classify(text, c.failed)
	}
	err := classify(queued[i].text, c.failed)
	if _, fatal := errors.AsType[*driver.FatalError](err); fatal {
		return err
	}
	return driver.Failed(err, "Redis does not execute a transaction that it rejects with EXECABORT")
}
