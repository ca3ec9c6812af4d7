package exec

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/driver/wire"
	"github.com/holdfastdb/holdfast/attack/process"
)

// startTimeout is how long a program may take to reply to init before it is started again.
const startTimeout = 30 * time.Second

type state int

const (
	starting state = iota // The reply to init is outstanding.
	serving
	spent // The program must be replaced before the next request (EXEC-1).
)

type client struct {
	settings *Driver
	env      driver.Env
	command  string
	network  process.Network

	// Only Do uses these fields. replied is set once any of the programs has replied to init.
	state   state
	replied bool
	// spoils is set if the program has said that it understands invalid requests.
	spoils bool

	// mu serializes starts, kills and pauses. Only Do changes program.
	mu      sync.Mutex
	program *program
	// started is when the program was last started or resumed.
	started time.Time
	// resumed is nil unless the client is paused, and is closed at the end of the pause.
	resumed chan struct{}
}

func nodeID(n driver.Node) string { return fmt.Sprintf("n%d", n.ID) }

func (c *client) send(body wire.Body) error {
	return c.program.send(fmt.Sprintf("c%d", c.env.Client), nodeID(c.env.Node), body)
}

// start starts a program and sends init. The caller holds mu, or has not shared c yet.
func (c *client) start() error {
	p, err := spawn(c.command, c.env, c.network)
	if err != nil {
		return driver.Fatalf("starting the client program %q: %w", c.command, err)
	}
	c.program, c.state, c.started = p, starting, time.Now()
	ids, nodes := []string{}, map[string]map[string]string{}
	for _, n := range c.env.Nodes {
		ids, nodes[nodeID(n)] = append(ids, nodeID(n)), n.Addresses
	}
	err = c.send(wire.Body{
		"type": "init", "node_id": nodeID(c.env.Node), "node_ids": ids, "client": c.env.Client, "workload": c.env.Workload,
		"address": c.env.Address(c.settings.Port), "addresses": c.env.Node.Addresses, "nodes": nodes,
	})
	if err != nil {
		return errors.Join(err, p.kill())
	}
	return nil
}

func (c *client) Do(ctx context.Context, op driver.Op) (driver.Result, error) {
	return c.perform(ctx, op, false)
}

// CanSpoil implements driver.Spoiler.
func (c *client) CanSpoil(driver.Kind) bool { return c.spoils }

// Spoil implements driver.Spoiler.
func (c *client) Spoil(ctx context.Context, op driver.Op) error {
	_, err := c.perform(ctx, op, true)
	return err
}

func (c *client) perform(ctx context.Context, op driver.Op, invalid bool) (driver.Result, error) {
	result, err := c.do(ctx, op, invalid)
	if _, fatal := errors.AsType[*driver.FatalError](err); fatal {
		c.discard()
		if stderr := c.program.stderr.String(); stderr != "" {
			err = driver.Fatalf("%w\nThe end of the program's standard error:\n%s", err, stderr)
		}
	}
	return result, err
}

func (c *client) do(ctx context.Context, op driver.Op, invalid bool) (driver.Result, error) {
	request, err := wire.Request(op, nil)
	if err != nil {
		return driver.Result{}, &driver.FatalError{Err: err}
	}
	if invalid {
		request["invalid"] = true
	}
	if err := c.prepare(ctx); err != nil {
		return driver.Result{}, driver.Unsent(err)
	}
	if err := c.send(request); err != nil {
		return driver.Result{}, err
	}
	body, err := c.program.receive(ctx)
	if err != nil {
		c.discard()
		return driver.Result{}, c.explain(err)
	}
	result, err := wire.Reply(op, body)
	result.Node = c.answeringNode(body)
	if e, ok := errors.AsType[*wire.Error](err); ok && slices.Contains(c.settings.Failed, e.Code) {
		err = driver.Failed(e, fmt.Sprintf("error %d is listed in the setting failed", e.Code))
	}
	return result, err
}

// answeringNode returns the node that a reply names by its ID or by an address, or 0.
func (c *client) answeringNode(body json.RawMessage) int {
	var reply struct{ Node string }
	if json.Unmarshal(body, &reply) != nil {
		return 0
	}
	for _, n := range c.env.Nodes {
		if reply.Node == nodeID(n) {
			return n.ID
		}
	}
	id, _ := c.env.NodeAt(reply.Node)
	return id
}

// explain adds the last line of standard error to the error for an exit.
func (c *client) explain(err error) error {
	stderr := c.program.stderr.String()
	if !errors.Is(err, errExited) || stderr == "" {
		return err
	}
	return fmt.Errorf("%w: %.300s", err, stderr[strings.LastIndexByte(stderr, '\n')+1:])
}

// prepare returns nil once a program is running and has replied to init.
func (c *client) prepare(ctx context.Context) error {
	if err := c.lockUnpaused(ctx); err != nil {
		return err
	}
	var err error
	if c.state == spent || c.state == serving && c.program.group.Ended() {
		_ = c.program.kill()
		err = c.start()
	}
	c.mu.Unlock()
	if err == nil && c.state == starting {
		err = c.awaitInit(ctx)
	}
	if err != nil {
		return err
	}
	return ctx.Err()
}

// lockUnpaused locks mu at a time when the client is not paused.
func (c *client) lockUnpaused(ctx context.Context) error {
	for ctx.Err() == nil {
		c.mu.Lock()
		resumed := c.resumed
		if resumed == nil {
			return nil
		}
		c.mu.Unlock()
		select {
		case <-resumed:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

func (c *client) awaitInit(ctx context.Context) error {
	body, err := c.program.receive(ctx)
	switch {
	case err == nil:
		c.replied = true
		if err = wire.Check("init", body); err == nil {
			var reply struct{ Invalid bool }
			c.spoils = json.Unmarshal(body, &reply) == nil && reply.Invalid
			c.state = serving
			return nil
		}
	case errors.Is(err, errExited) && !c.replied:
		return driver.Fatalf("%w before it replied to init; its command is: %s", err, c.command)
	case err == ctx.Err():
		c.mu.Lock()
		overdue := c.resumed == nil && time.Since(c.started) > startTimeout
		c.mu.Unlock()
		err = errors.New("the client program has not replied to init yet (does it flush its standard output?)")
		if !overdue {
			return err
		}
	}
	c.discard()
	return c.explain(err)
}

// discard kills the program, or leaves that to the next operation if it is paused (EXEC-2).
func (c *client) discard() {
	c.state = spent
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.resumed == nil {
		_ = c.program.kill()
	}
}

// Pause implements driver.Pauser.
func (c *client) Pause(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.resumed != nil {
		return nil
	}
	if err := c.program.group.Pause(ctx); c.stillRunning(err) {
		return err
	}
	c.resumed = make(chan struct{})
	return nil
}

// Resume implements driver.Pauser.
func (c *client) Resume(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.resumed == nil {
		return nil
	}
	close(c.resumed)
	c.resumed, c.started = nil, time.Now()
	if err := c.program.group.Resume(ctx); c.stillRunning(err) {
		return err
	}
	return nil
}

// stillRunning reports whether err is an error that the end of the program does not explain.
func (c *client) stillRunning(err error) bool {
	return err != nil && !errors.Is(err, os.ErrProcessDone) && !c.program.group.Ended()
}

func (c *client) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.program.kill()
}
