// Package rafttest runs interactions of a Raft group as data: replicas, the messages between them,
// their disks and their clock are in one Cluster, which only changes by calls. It has no
// goroutines, no clock and no randomness of its own, so a script always has the same result.
//
// Cluster is the Go interface, for tests. Script is the language of the golden files in testdata,
// which show every event: run "go test ./raft/rafttest -rewrite" after an intended change and read
// the difference. raft/rafttest/README.md lists the script and the test for each claim of the
// paper.
//
// # The language
//
//	add-replicas 3 [prevote=false] [checkquorum=false] [election=100ms] [heartbeat=20ms]
//	               [disk=manual] [lease=true] [drift=ppm] [quiesce-after=100ms] [seed=1]
//	               [append-bytes=n] [cache-bytes=n] [inflight=n] [specification=false]
//	reset r1 log=(1,1,2) [term=2] [vote=r2] [commit=1] [applied=1]
//	                                 start with this disk; entries by their terms; only with
//	                                 specification=false
//	tick [r1 ...] [to=1s | by=20ms]  advance the time; these tick when due, the others later; one
//	                                 replica alone without a time: to its deadline
//	run [r1 ...] to=1s | by=20ms | until=r3
//	                                 the same, and messages between these are delivered at once;
//	                                 until=r3 is the deadline of r3, which takes no part
//	campaign r1                      tick r1, which must not lead
//	propose r1 a b                   one batch of commands
//	read r1 1 2                      reads with these ids, all at once
//	wake r1                          end its quiescence, as its shell does after the loss of a node
//	suspect r1                       tell it that the process of its leader has probably ended
//	transfer r1 [to=r2]              transfer the leadership, by default to the best voter
//	change r1 [learner=r4.1] [store=7] [auto] [promote=(r4.1,r5.2)] [demote=r2] [remove=(r1,r3)]
//	                                 r4.1 is the replica of generation 1 on node 4; the first
//	                                 message to it creates it
//	compact r1 [to=5]                compact the log up to what is applied, or to this index
//	snapshot r1 to=r3 [at=5] [fail]  send r1's state machine to r3, which needs it: as it is now, or
//	                                 as it was at this index
//	deliver | drop | mail  [from=1] [to=2] [type=append] [term=2] [skip=1] [count=1] [dup]
//	                                 messages in flight, oldest first; dup leaves a copy
//	isolate r1 ... ; heal            drop all messages from and to these, from now on
//	disk [r1 ...] auto | manual      writes complete at once, or with persist
//	persist r1 [seq=2]               complete writes, all or up to this one
//	fetch r1 [fail]                  answer the oldest request for entries
//	crash r1 ; restart r1 [applied=1] [tail=0]
//	                                 what is not durable is lost; tail: entries in memory
//	stabilize [r1 ...]               messages, writes, fetches and snapshots among these until
//	                                 there are none left
//	status [r1 ...] ; log [r1 ...]
//
// Any command may end with "quiet". Entries are shown as index@term:payload, "-" being a no-op.
// Indented lines follow from the line above them. A misspelt command, an unknown option, and a
// delivery that matches nothing are errors of the script.
//
// # Invariants
//
// After each input the Cluster checks, from outside of the core, and keeps the first violation in
// Err:
//
//	TEST-1 (*raft.Raft).CheckInvariants of the replica.
//	TEST-2 Election Safety, Log Matching, Leader Completeness, State Machine Safety (Figure 3).
//	TEST-3 No vote, candidacy or acknowledgement leaves a replica before its disk has it; nothing
//	       counts as durable that the disk does not hold.
//	TEST-4 A leader commits only what a majority has on disk, in a joint configuration of each half.
//	TEST-5 A read is granted at no index below the commit index at its arrival.
//	TEST-6 A leader is quiescent only while all members have its whole log on disk.
//	TEST-7 Each step of a replica is a step of spec/raft.spec (package raftcheck). A violation
//	       begins with the rule, such as specification/AdvanceCommitIndex/current-term.
//
// The specification follows a group from its empty disks on, and learns what is durable from the
// writes that complete here. It cannot follow a script that invents a disk, so reset is an error
// unless the script has given up TEST-7 with specification=false (Cluster.SkipSpecification).
// TestScriptsTakeEveryKindOfStep lists those scripts. A forged message needs no such declaration as
// long as it leads to no step that the specification forbids.
package rafttest
