// Package partitioncheck checks a running partition and its clients against partition.spec. It
// translates what clients, nodes and state machines do into steps of the specification, and the
// interpreter rejects a step whose guard is false. Those steps share their state with the steps of
// raft.spec, which package raftcheck takes.
//
//	p := partitioncheck.New(partitioncheck.Compile(), report)
//	q := p.Call(request).Send(request)
//	q.Receive()
//	p.Replica(id).Observe(event) // of the Raft core, which proposes q
//	p.Replica(id).Apply(applied)
//	q.Respond(response)
//
// The rules are all in the specification. This package only finds the arguments of steps.
//
// Contract:
//
//	PCHK-1  Each replica takes a step for each entry, with its own result and its own writes.
//	PCHK-2  What the specification leaves to the log, such as the expiry of a session or the effect
//	        of a batch, is taken from the first replica that applies the entry.
//	PCHK-3  The specification has neither versions nor indexes. A result stands for the write's own
//	        only if it has those of the write's first execution too.
//	PCHK-4  The first rejection is final: the partition takes no further steps.
//	PCHK-5  The functions of the specification's background satisfy its axioms.
package partitioncheck
