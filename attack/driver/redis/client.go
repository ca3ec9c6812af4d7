package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
)

const (
	defaultTTL = 2 * time.Second
	// txnTag is the hash tag that keeps the keys of all transactions in one slot of a cluster.
	txnTag = "{txn}"
)

type client struct {
	settings *Driver
	router   *router
	// owner is the value of a lock that this client holds.
	owner string
	// spoiled counts the invalid writes. noMulti is set if the server has no transactions.
	spoiled int
	noMulti bool
}

func (c *client) Close() error {
	c.router.close()
	return nil
}

func (c *client) Do(ctx context.Context, op driver.Op) (driver.Result, error) {
	return c.onServer(ctx, op, func(server *conn) (driver.Result, error) {
		result, err := c.perform(ctx, server, op)
		if err == nil && c.settings.Wait > 0 && wrote(op, result) {
			err = c.wait(ctx, server)
		}
		return result, err
	})
}

// onServer calls do with a connection to the server for an operation.
func (c *client) onServer(ctx context.Context, op driver.Op, do func(*conn) (driver.Result, error)) (result driver.Result, err error) {
	key := op.Key
	if op.Kind == driver.Txn {
		key = txnTag
	}
	defer func() {
		if err != nil {
			c.router.observe(key, err)
		}
	}()
	server, err := c.router.route(ctx, key)
	if err != nil {
		return result, driver.Unsent(err)
	}
	result, err = do(server)
	if c.settings.routes() {
		result.Node, _ = c.router.env.NodeAt(server.address)
	}
	return result, err
}

// writeCommand returns the command for a write of one key.
func (c *client) writeCommand(op driver.Op) command {
	switch {
	case op.Kind == driver.Write:
		return command{"SET", op.Key, op.Value}
	case op.Kind == driver.Add:
		return command{"INCRBY", op.Key, strconv.FormatInt(op.Delta, 10)}
	case op.Kind == driver.Enqueue:
		return command{"RPUSH", op.Key, op.Value}
	case op.Kind == driver.Release:
		return command{"DEL", op.Key}
	case c.settings.Strings:
		return command{"APPEND", op.Key, op.Value + " "}
	}
	return command{"SADD", op.Key, op.Value}
}

func (c *client) perform(ctx context.Context, server *conn, op driver.Op) (result driver.Result, err error) {
	var r reply
	switch op.Kind {
	case driver.Read:
		r, err = server.call(ctx, typeBulk, "GET", op.Key)
		result.Found, result.Value = !r.null, r.text
	case driver.Write:
		_, err = server.call(ctx, typeStatus, c.writeCommand(op)...)
	case driver.CAS:
		result.Applied, err = ifEqual(ctx, server, op.Key, op.From, command{"SET", op.Key, op.Value})
	case driver.Insert, driver.Add, driver.Enqueue:
		_, err = server.call(ctx, typeInteger, c.writeCommand(op)...)
	case driver.Dequeue:
		r, err = server.call(ctx, typeBulk, "LPOP", op.Key)
		result.Found, result.Value = !r.null, r.text
	case driver.Members:
		if c.settings.Strings {
			r, err = server.call(ctx, typeBulk, "GET", op.Key)
			result.Values = strings.Fields(r.text)
		} else if r, err = server.call(ctx, typeArray, "SMEMBERS", op.Key); err == nil {
			result.Values, err = r.strings()
		}
	case driver.Count:
		if r, err = server.call(ctx, typeBulk, "GET", op.Key); err == nil && !r.null {
			if result.Count, err = strconv.ParseInt(r.text, 10, 64); err != nil {
				err = fmt.Errorf("the counter is not an integer: %.80q", r.text)
			}
		}
	case driver.Txn:
		result.Steps, err = c.txn(ctx, server, op.Steps)
	case driver.Acquire:
		ttl := strconv.FormatInt(cmp.Or(c.settings.TTL, defaultTTL).Milliseconds(), 10)
		r, err = server.call(ctx, typeStatus, "SET", op.Key, c.owner, "NX", "PX", ttl)
		result.Applied = !r.null
	case driver.Release:
		_, err = ifEqual(ctx, server, op.Key, c.owner, c.writeCommand(op))
	default:
		err = driver.Fatalf("the driver redis cannot perform the operation %q", op.Kind)
	}
	if err != nil {
		return driver.Result{}, err
	}
	return result, nil
}

// wrote reports whether a successful operation made a change that replicas must acknowledge.
func wrote(op driver.Op, result driver.Result) bool {
	switch op.Kind {
	case driver.Write, driver.Insert, driver.Add, driver.Enqueue:
		return true
	case driver.Dequeue:
		return result.Found
	case driver.Txn:
		return slices.ContainsFunc(op.Steps, func(s driver.Step) bool { return s.Kind != driver.StepRead })
	}
	return result.Applied
}

// wait waits for the replicas, for half of the time that is left. Its errors do not wrap their
// cause, since the write has been executed whatever happens to WAIT (REDISAPI-3).
func (c *client) wait(ctx context.Context, server *conn) error {
	timeout := time.Second
	if deadline, ok := ctx.Deadline(); ok {
		timeout = max(time.Until(deadline)/2, time.Millisecond)
	}
	want := c.settings.Wait
	r, err := server.call(ctx, typeInteger, "WAIT", strconv.Itoa(want), strconv.FormatInt(timeout.Milliseconds(), 10))
	if _, fatal := errors.AsType[*driver.FatalError](err); fatal {
		return driver.Fatalf("the server has no command WAIT: remove the setting wait")
	}
	if err != nil {
		return fmt.Errorf("WAIT: %v", err)
	}
	if n, _ := strconv.Atoi(r.text); n < want {
		return fmt.Errorf("only %d of %d replicas acknowledged the write", n, want)
	}
	return nil
}

// ifEqual executes cmd if key has the value want, and reports whether it did.
func ifEqual(ctx context.Context, server *conn, key, want string, cmd command) (bool, error) {
	var r reply
	_, err := server.call(ctx, typeStatus, "WATCH", key)
	if err == nil {
		r, err = server.call(ctx, typeBulk, "GET", key)
	}
	if err != nil {
		server.close()
		return false, driver.Unsent(err)
	}
	if r.null || r.text != want {
		if _, err := server.call(ctx, typeStatus, "UNWATCH"); err != nil {
			server.close()
		}
		return false, nil
	}
	// A discarded transaction is an error, not a result: it does not prove that the value differed.
	_, err = server.transact(ctx, cmd)
	return err == nil, err
}

func (c *client) txn(ctx context.Context, server *conn, steps []driver.Step) ([]driver.Step, error) {
	var commands []command
	last := make([]int, len(steps))
	for i, step := range steps {
		commands = append(commands, c.stepCommands(step)...)
		last[i] = len(commands) - 1
	}
	replies, err := server.transact(ctx, commands...)
	if err != nil {
		return nil, err
	}
	steps = slices.Clone(steps)
	for i, step := range steps {
		if step.Kind != driver.StepRead {
			continue
		}
		if r := replies[last[i]]; c.settings.Strings {
			steps[i].Values, err = slices.Collect(strings.FieldsSeq(r.text)), r.expect(typeBulk)
		} else {
			steps[i].Values, err = r.strings()
		}
		if err != nil {
			return nil, err
		}
	}
	return steps, nil
}

// stepCommands translates a step. A register is stored as a list of one element, because a read
// does not say which of the two it expects.
func (c *client) stepCommands(step driver.Step) []command {
	key := step.Key
	if c.settings.Mode == Cluster {
		key = txnTag + key
	}
	read, add := command{"LRANGE", key, "0", "-1"}, command{"RPUSH", key, step.Value}
	if c.settings.Strings {
		read, add = command{"GET", key}, command{"APPEND", key, step.Value + " "}
	}
	switch step.Kind {
	case driver.StepRead:
		return []command{read}
	case driver.StepWrite:
		return []command{{"DEL", key}, add}
	}
	return []command{add}
}
