package txn

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/replica"
	"github.com/holdfastdb/holdfast/raft"
)

// outbox sends the messages and proposes the commands of a Manager.
type outbox struct {
	node Node
	self env.NodeID
	// proposed contains the commands that were proposed on behalf of other nodes and have no result
	// yet. A resent request does not propose its command again, because that would make a slow
	// partition even slower.
	proposed map[proposalKey]bool
	// relays has the nodes through which to reach the partitions whose leaders have no working link
	// to this node (TPC-11).
	relays map[raft.GroupID]env.NodeID
}

// proposalKey identifies the command that a request asks for.
type proposalKey struct {
	kind    messageKind
	group   raft.GroupID
	id      machine.TxnID
	attempt machine.Attempt
	index   uint64
}

// send sends a request to the leader of its group. try is the number of earlier sends.
func (o *outbox) send(try int, request *message) {
	request.from = o.self
	if relay := o.relays[request.group]; relay != 0 && try == 0 {
		o.node.Answer(relay, request.append(nil))
		return
	}
	o.node.Send(request.group, try, request.append(nil))
}

// sendCommit asks a participant to commit a prepared part that a decision lists.
func (o *outbox) sendCommit(coordinator raft.GroupID, ref machine.PreparedRef, try int) {
	o.send(try, &message{
		kind: msgCommit, group: ref.Group, id: machine.TxnID{Coordinator: coordinator}, index: ref.Index, decision: ref.Decision,
	})
}

// respond sends a response to the node that made a request. If the request was forwarded, the
// direct link may be broken, so a copy goes back through the node that has forwarded it.
func (o *outbox) respond(request *message, response message) {
	o.node.Answer(request.from, response.append(nil))
	if request.lastHop != request.from && request.from != o.self {
		response.hops = 1
		o.node.Answer(request.lastHop, response.append(nil))
	}
}

// noteRoute learns the way to a participant from its query, or from the copy of its vote that has
// arrived first.
func (o *outbox) noteRoute(msg *message) {
	if msg.hops == 0 {
		delete(o.relays, msg.participant)
	} else {
		o.relays[msg.participant] = msg.lastHop
	}
}

// proposeOnce proposes a command unless the same command is already in flight, and calls applied
// with its result. If the proposal is dropped, nothing happens: the requester will ask again.
func (o *outbox) proposeOnce(key proposalKey, g raft.GroupID, command *machine.Command, applied func(*machine.Result)) {
	if !o.proposed[key] {
		o.proposed[key] = true
		o.node.Write(g, machine.AppendCommand(nil, command), &callbacks{applied, func() { delete(o.proposed, key) }})
	}
}

// callbacks adapts two functions to replica.Writer. applied is called if the command has a result,
// and ended is called in any case.
type callbacks struct {
	applied func(*machine.Result)
	ended   func()
}

// Written implements replica.Writer.
func (c *callbacks) Written(res *machine.Result) {
	c.ended()
	c.applied(res)
}

// WriteDropped implements replica.Writer.
func (c *callbacks) WriteDropped(replica.Drop) { c.ended() }
