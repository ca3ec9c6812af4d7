package partitioncheck

import (
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/raft"
	"github.com/holdfastdb/holdfast/spec/interp"
	"github.com/holdfastdb/holdfast/spec/raftcheck"
)

// subject is what a step is about, for the message of a rejection. Any field may be zero.
type subject struct {
	replica   raft.ReplicaID
	operation *Operation
	request   *Request
}

func (p *Partition) rejectStep(s step, guard string, about subject, args []interp.Value) {
	described := make([]string, len(args))
	for i, param := range p.program.source[s].Params {
		text := fmt.Sprint(args[i])
		switch {
		case param.Sort == "Replica":
			text = fmt.Sprint(about.replica.Node())
		case param.Sort == "Log":
			text = p.Raft.DescribeLog(args[i])
		case param.Name == "outcome":
			text = p.describeOutcome(args[i])
		case param.Name == "result":
			text = p.describeResult(args[i])
		}
		described[i] = param.Name + "=" + text
	}
	message := fmt.Sprintf("the guard %s in partition.spec forbids the step %s(%s)", guard, stepNames[s], strings.Join(described, ", "))
	if q := about.request; q != nil {
		about.operation = q.operation
		t := p.tickets.items[q.ticket]
		message += fmt.Sprintf("\nrequest %d has sequence number %d in session %d, and belongs to operation %d", q.value, t.sequence, t.session, q.operation.value)
	}
	if o := about.operation; o != nil {
		message += "\n" + o.describe()
	}
	p.reject(&raftcheck.Rejection{Replica: about.replica, Rule: stepNames[s] + "/" + guard, Message: message})
}

func (o *Operation) describe() string {
	c := o.partition.program
	kinds := map[interp.Value]string{c.get: "get", c.put: "put", c.delete: "delete", c.swap: "compare-and-set", c.other: "write"}
	text := fmt.Sprintf("operation %d is a %s of key %.100q with %d requests", o.value, kinds[o.kind], o.partition.keys.items[o.key], len(o.requests))
	if o.executedAt != 0 {
		text += fmt.Sprintf(", and was first executed by entry %d", o.executedAt)
	}
	return text
}

func (p *Partition) describeOutcome(outcome interp.Value) string {
	c := p.program
	return map[interp.Value]string{
		c.skipped: "Skipped", c.executed: "Executed", c.repeated: "Repeated", c.sessionOpened: "SessionOpened", c.sessionEnded: "SessionEnded",
	}[outcome]
}

func (p *Partition) describeResult(result interp.Value) string {
	c := p.program
	if name, ok := map[interp.Value]string{c.noResult: "NoResult", c.notFound: "NotFound", c.done: "Done"}[result]; ok {
		return name
	}
	return fmt.Sprintf("hash %x", result)
}
