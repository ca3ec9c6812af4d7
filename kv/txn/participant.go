package txn

import "github.com/holdfastdb/holdfast/kv/machine"

// participate handles a prepare, commit or abort request for a partition that this node leads. A
// participant keeps all its state in the state machine, so it only proposes the corresponding
// command and responds once that command is applied. It returns false if the request is malformed.
func (m *Manager) participate(msg *message) bool {
	out, key := &m.outbox, proposalKey{msg.kind, msg.group, msg.id, msg.attempt, msg.index}
	command, applied := machine.Command{Time: out.node.WallNow()}, func(*machine.Result) {}
	switch msg.kind {
	case msgPrepare:
		var err error
		if command, err = machine.DecodeCommand(msg.body); err != nil || command.Kind != machine.CmdPrepare || command.Txn.Coordinator != msg.id.Coordinator {
			return false
		}
		m.proposePrepare(key, msg, &command, func(res *machine.Result) {
			out.respond(msg, message{
				kind: msgVote, group: msg.id.Coordinator, participant: msg.group, id: msg.id, attempt: msg.attempt,
				index: res.ResultIndex, decision: msg.decision, body: machine.AppendResult(nil, res),
			})
		})
		return true
	case msgCommit:
		command.Kind, command.Txn = machine.CmdCommitPrepared, &machine.TxnPart{Index: msg.index}
		applied = func(*machine.Result) {
			out.respond(msg, message{kind: msgCommitAck, group: msg.id.Coordinator, participant: msg.group, index: msg.index, decision: msg.decision})
		}
	default: // msgAbort has no response
		command.Kind, command.Session, command.Seq = machine.CmdAbortPrepared, msg.id.Session, msg.id.Seq
		command.Txn = &machine.TxnPart{Coordinator: msg.id.Coordinator, Attempt: msg.attempt, Index: msg.index}
	}
	out.proposeOnce(key, msg.group, &command, applied)
	return true
}
