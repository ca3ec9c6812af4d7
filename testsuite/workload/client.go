package workload

import (
	"fmt"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Client is one simulated client. It implements env.Program.
type Client struct {
	shell
	all    *Clients
	number int
	// seen is what the client last saw of each key.
	seen map[string]history.Result
	// strays counts the times that it asked for what it must not get.
	strays uint64
	// underWay are the tags of pending operations, in the order of their calls.
	underWay []any
}

// pending is the tag of an operation.
type pending struct {
	id    history.OpID
	input history.Input
	final *final
	// committed is for reads that must not see an old state.
	committed []uint64
}

func newClient(all *Clients, number int, h env.Host) (*Client, error) {
	c := &Client{all: all, number: number, seen: make(map[string]history.Result)}
	return c, c.boot(all, number, h)
}

var kinds = map[history.Kind]core.Kind{
	history.Get: core.Get, history.Put: core.Put, history.Erase: core.Erase, history.CASVersion: core.CASVersion,
	history.CASValue: core.CASValue, history.PutIfAbsent: core.PutIfAbsent,
}

func (c *Client) submit(op *plan.Operation, f *final) {
	switch {
	case op.Scan > 0:
		c.submitScan(op)
		return
	case len(op.Also) > 0:
		c.submitMulti(op)
		return
	}
	in := op.Input(c.seen[op.Key])
	now := c.host.Now()
	spec := core.Op{
		Kind: kinds[op.Kind], Key: []byte(in.Key), Value: []byte(in.Value), ExpectVersion: in.ExpectVersion,
		ExpectValue: []byte(in.ExpectValue), Stale: in.Stale, Follower: op.Follower, NoSession: op.NoSession,
	}
	if f == nil {
		spec.Deadline = now.Add(c.all.plan.Settings.OperationTimeout)
	}
	p := &pending{id: c.invoke(&in), input: in, final: f}
	if in.Kind == history.Get && !in.Stale && c.all.Committed != nil {
		p.committed = c.all.Committed()
	}
	spec.Tag = c.begins(p)
	c.core.Submit(now, spec)
}

func (c *Client) invoke(in *history.Input) history.OpID {
	return c.all.recorder.Invoke(uint64(c.number), *in, int64(c.all.world.Now()))
}

// Receive handles a batch of answers.
func (c *Client) Receive(from env.NodeID, payload []byte) {
	var batch kvpb.ResponseBatch
	if batch.UnmarshalVT(payload) != nil {
		panic("workload: a node sent bytes that do not decode")
	}
	for _, resp := range batch.Responses {
		if resp.Id>>lifeShift == crowd {
			c.crowded(from, resp)
			continue
		}
		if resp.Id>>lifeShift == stray {
			c.strayed(resp)
			continue
		}
		c.answered(from, resp)
	}
}

// Turn sends the core's requests and records completed operations.
func (c *Client) Turn() {
	out := c.core.Output()
	c.send(out.Sends)
	for i := range out.Done {
		c.ended(&out.Done[i])
	}
	c.arm(c.core.Deadline())
}

var outcomes = map[core.Outcome]history.Outcome{
	core.OK: history.OK, core.Failed: history.Failed, core.Unknown: history.Unknown,
}

func (c *Client) ended(d *core.Completion) {
	switch tag := d.Tag.(type) {
	case *multi:
		c.endedMulti(tag, d)
	case *scan:
		if !c.endedPage(tag, d) {
			return
		}
	case *transaction:
		if !c.transacted(tag, d) {
			return
		}
	case *counted:
		c.counts(tag, d)
	case *step:
		c.stepped(tag, d)
	case *pending:
		c.complete(tag, d.Outcome, ending(d), &d.Result)
	}
	c.ends(d.Tag)
}

// ending is the error of an operation, nil if it is OK.
func ending(d *core.Completion) error {
	if d.Err == nil {
		return nil
	}
	return d.Err
}

// complete records the end of an operation on one key; r is its result if it is OK.
func (c *Client) complete(p *pending, outcome core.Outcome, err error, r *core.Result) {
	message := ""
	if err != nil {
		message = err.Error()
	}
	result := history.Result{}
	if outcome == core.OK {
		result = resultOf(&p.input, r)
		c.remember(&p.input, &result)
		if p.committed != nil {
			c.all.ReadAt(p.committed, r.Partition, r.Index)
		}
		if c.all.Acknowledged != nil {
			c.all.Acknowledged()
		}
	}
	c.all.recorder.Complete(p.id, outcomes[outcome], result, message, int64(c.all.world.Now()))
	if p.final == nil {
		return
	}
	p.final.outcome = fmt.Sprintf("ended as %s: %s", outcome, message)
	if p.final.ok = outcome == core.OK; !p.final.ok {
		c.all.inject(c.number, func(c *Client) { c.submit(p.final.operation(), p.final) })
		return
	}
	c.all.nextFinal(c.number)
}

func resultOf(in *history.Input, r *core.Result) history.Result {
	out := history.Result{Found: r.Found, Node: r.Node, Partition: r.Partition, Index: r.Index}
	switch {
	case in.Kind == history.Erase:
	case in.Kind.Conditional() && !r.ConditionFailed:
		out.Swapped, out.Version = true, r.Version
		out.Found = false
	case in.Kind == history.Put:
		out.Found, out.Version = false, r.Version
	default:
		out.Value, out.Version = string(r.Value), r.Version
	}
	return out
}

// remember updates what the client knows of a key.
func (c *Client) remember(in *history.Input, r *history.Result) {
	if known, ok := in.Known(r); ok && !in.Stale {
		c.seen[in.Key] = known
	}
}
