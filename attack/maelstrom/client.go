package maelstrom

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/driver/wire"
)

// initOnly is the kind of a probe that sends nothing, and succeeds once the node has answered init.
const initOnly driver.Kind = "init"

// maxReplies bounds the bytes of all replies to clients, which the history keeps (MAEL-4).
const maxReplies = 512 << 20

// request is the Op.Custom of the operations that only Maelstrom has. Their Kind is the type of the
// message.
type request interface {
	// fields returns the body of the request, without its type.
	fields() fields
	// parse returns the Result.Custom for a reply of the right type.
	parse(reply body) (any, error)
}

// clients is the driver.Driver for the nodes of a system.
type clients struct {
	system *system
	// received counts the bytes of all replies.
	received atomic.Int64
}

func (c *clients) Open(_ context.Context, env driver.Env) (driver.Client, error) {
	return driver.ClientFunc(func(ctx context.Context, op driver.Op) (driver.Result, error) {
		s, id := c.system, uint64(env.Node.ID)
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(s.broken, cancel)()
		result, err := c.do(ctx, env.Client, id, op)
		if _, fatal := errors.AsType[*driver.FatalError](err); fatal {
			s.breakBy(s.blame(id, "broke the protocol: %s", excerpt(err.Error())))
		}
		if s.broken.Err() != nil {
			return driver.Result{}, context.Cause(s.broken)
		}
		return result, err
	}), nil
}

func (c *clients) do(ctx context.Context, client int, id uint64, op driver.Op) (driver.Result, error) {
	p, name := c.system.running(id), c.system.Nodes.name(id)
	if p == nil {
		return driver.Result{}, driver.Failed(fmt.Errorf("%s is down", name), driver.NotSent)
	}
	select {
	case <-p.ready:
	case <-p.gone:
		return driver.Result{}, driver.Failed(fmt.Errorf("%s is down", name), driver.NotSent)
	case <-ctx.Done():
		return driver.Result{}, driver.Failed(fmt.Errorf("%s has not answered %s", name, p.awaited()), driver.NotSent)
	}
	if op.Kind == initOnly {
		return driver.Result{}, nil
	}
	request, err := c.encode(op)
	if err != nil {
		return driver.Result{}, driver.Failed(err, driver.NotSent)
	}
	// There is little hope for a reply once the process has ended.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.alive, cancel)()
	reply, err := c.system.router.request(client, id, p.box, request)(ctx)
	if err != nil {
		return driver.Result{}, fmt.Errorf("%s did not reply to %s", name, request["type"])
	}
	if c.received.Add(int64(len(reply.Body))) > maxReplies {
		c.system.breakBy(driver.Fatalf("the replies of the nodes exceed %d MiB, which is too much to check; lower the rate or the time limit", maxReplies>>20))
	}
	return c.decode(op, reply)
}

func (c *clients) encode(op driver.Op) (fields, error) {
	if custom, ok := op.Custom.(request); ok {
		body := custom.fields()
		body["type"] = string(op.Kind)
		return body, nil
	}
	if c.system.Workload == "broadcast" && op.Kind == driver.Insert {
		return fields{"type": "broadcast", "message": wire.Value(op.Value)}, nil
	}
	return wire.Request(op, protocolKey)
}

func (c *clients) decode(op driver.Op, reply message) (result driver.Result, err error) {
	// check validates a reply of a type that the package wire does not know.
	check := func(kind string, parse func(body) error) error {
		if err := wire.Check(kind, reply.Body); err != nil {
			return err
		}
		if err := parse(reply.body()); err != nil {
			return driver.Fatalf("the reply to %s %v: %s", kind, err, reply.Body)
		}
		return nil
	}
	switch custom, isCustom := op.Custom.(request); {
	case isCustom:
		err = check(string(op.Kind), func(b body) (err error) {
			result.Custom, err = custom.parse(b)
			return err
		})
	case c.system.Workload != "broadcast":
		return wire.Reply(op, reply.Body)
	case op.Kind == driver.Insert:
		err = wire.Check("broadcast", reply.Body)
	default:
		err = check("read", func(b body) error {
			var messages []json.RawMessage
			err := b.decodeCollection("messages", &messages)
			for _, m := range messages {
				result.Values = append(result.Values, string(m))
			}
			return err
		})
	}
	return result, err
}

// protocolKey implements wire.KeyFunc. The protocol has only one set or counter, which has no key.
func protocolKey(kind driver.Kind, key string) any {
	if kind == driver.Insert || kind == driver.Members || kind == driver.Add || kind == driver.Count {
		return nil
	}
	n, _ := strconv.Atoi(key) // The workloads use keyName.
	return n
}
