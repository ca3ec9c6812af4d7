// Package raftcheck checks a running Raft group against raft.spec. It translates the events of the
// replicas (raft.Observer) into steps of the specification, and the interpreter rejects a step
// whose guard is false.
//
//	group := raftcheck.NewGroup(raftcheck.Compile())
//	cfg.Observer = group.Replica(cfg.ID)
//	...
//	group.Replica(id).Written(&persist) // when the disk has completed the write
//	...
//	if rejection := group.Rejection(); rejection != nil { ... }
//
// The rules are all in the specification. This package only finds the arguments of steps, so if it
// gets one wrong, the step is rejected or the comparison of the states fails.
//
// A search that branches copies the state of a group with Save and Load.
//
// Contract:
//
//	RCHK-1  After each Output, the term, vote, role, end of the log and voters of a replica equal
//	        those in the specification, and its commit index is not ahead. So a change without an
//	        event is rejected too.
//	RCHK-2  What is durable comes from the writes that the disk has completed (Written), never from
//	        what the core believes.
//	RCHK-3  The first rejection is final: the group takes no further steps.
//	RCHK-4  The functions of the specification's background satisfy its axioms.
package raftcheck
