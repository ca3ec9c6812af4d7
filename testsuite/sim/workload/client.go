package workload

import (
	"errors"
	"slices"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
)

// Client is one incarnation of a shared client, which executes the calls of any workload. It
// implements env.Program.
type Client struct {
	Shell
	// Number identifies the client in the plan and in the history.
	Number int
	// Seen is what the client last saw of each key.
	Seen map[string]history.Result

	run *Run
	// strays counts the client's bursts of stray requests.
	strays uint64
	// calls are the pending calls, in the order in which they began.
	calls []Call
}

// Call is a unit of work of a shared client, which consists of one or more operations. It is the
// core.Op.Tag of those operations.
type Call interface {
	// Complete handles the completion of an operation, and reports whether the call has ended.
	Complete(c *Client, d *core.Completion) (ended bool)
	// Abandon ends the call because the client crashed. Its writes may still take effect.
	Abandon(c *Client)
}

func newClient(r *Run, number int, h env.Host) (*Client, error) {
	c := &Client{run: r, Number: number, Seen: make(map[string]history.Result)}
	return c, c.boot(r, number, h, r.Plan.Limits)
}

// Begin registers a call as pending.
func (c *Client) Begin(call Call) { c.calls = append(c.calls, call) }

// Submit submits an operation of a pending call.
func (c *Client) Submit(call Call, op core.Op) {
	op.Tag = call
	c.countLimits(&op)
	c.Core.Submit(c.Host.Now(), op)
}

// Deadline returns the deadline of an operation that starts now (WORK-2).
func (c *Client) Deadline() env.Instant {
	return c.Host.Now().Add(c.run.Plan.Settings.OperationTimeout)
}

func (c *Client) end(call Call) {
	c.run.pending--
	c.calls = slices.DeleteFunc(c.calls, func(other Call) bool { return other == call })
}

// Receive implements env.Program.
func (c *Client) Receive(from env.NodeID, payload []byte) {
	for _, resp := range DecodeResponses(payload) {
		switch resp.Id >> incarnationShift {
		case floodIncarnation:
			c.floodAnswered(from, resp)
		case strayIncarnation:
			c.strayAnswered(resp)
		default:
			c.deliver(from, resp)
		}
	}
}

// Turn implements env.Program. It sends the core's requests and completes operations.
func (c *Client) Turn() {
	out := c.Core.Output()
	c.Send(out.Sends)
	c.Completed(out.Done)
	for i := range out.Done {
		if d := &out.Done[i]; !c.deferOverloaded(d) {
			c.complete(d)
		}
	}
	c.Arm(c.Core.Deadline())
}

func (c *Client) complete(d *core.Completion) {
	if call := d.Tag.(Call); call.Complete(c, d) {
		c.end(call)
	}
}

// Release makes a client end the reservation of a transaction's attempt, if it has one.
func (r *Run) Release(client int, txn *core.TxnRun) {
	if op, needed := txn.Release(); needed {
		r.Inject(client, (&release{op}).begin)
	}
}

// release is the call of Run.Release.
type release struct{ op core.Op }

func (r *release) begin(c *Client) {
	r.op.Deadline = c.Deadline()
	c.Begin(r)
	c.Submit(r, r.op)
}

// Complete implements Call.
func (*release) Complete(*Client, *core.Completion) bool { return true }

// Abandon implements Call.
func (*release) Abandon(*Client) {}

var outcomes = map[core.Outcome]history.Outcome{
	core.OK: history.OK, core.Failed: history.Failed, core.Unknown: history.Unknown,
}

// HistoryOutcome converts the outcome of an operation for the history.
func HistoryOutcome(o core.Outcome) history.Outcome { return outcomes[o] }

// ErrorOf returns the error of a completion, which is nil if the operation succeeded.
func ErrorOf(d *core.Completion) error {
	if d.Err == nil {
		return nil
	}
	return d.Err
}

// CounterNeverSent counts those of the failed operations of the history that never left their
// client, and so have tested nothing in the cluster.
const CounterNeverSent = "operations never sent"

// blockedMessages describe operations that waited for another request of their client. The attempts
// in their errors are those of that request.
var blockedMessages = []string{"cannot open a session", "no node returned the routing table"}

// NeverSent reports whether err is the error of an operation that failed while it was still waiting
// in its client.
func NeverSent(err error) bool {
	e, ok := errors.AsType[*core.Error](err)
	return ok && e.Outcome == core.Failed && (e.Attempts == 0 || slices.Contains(blockedMessages, e.Message))
}
