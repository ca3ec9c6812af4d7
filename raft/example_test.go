package raft_test

import (
	"fmt"
	"log"
	"time"

	"github.com/holdfastdb/holdfast/raft"
)

// trio stands in for the network, the disks and the clock of three replicas.
type trio struct {
	replicas map[raft.ReplicaID]*raft.Raft
	now      time.Duration
}

var trioIDs = []raft.ReplicaID{1, 2, 3}

func newTrio() *trio {
	g := &trio{replicas: map[raft.ReplicaID]*raft.Raft{}}
	for _, id := range trioIDs {
		r, err := raft.New(raft.Config{
			Group: 1, ID: id, Voters: trioIDs, Seed: uint64(id), PreVote: true, CheckQuorum: true,
			HeartbeatInterval: 20 * time.Millisecond, ElectionTimeout: 100 * time.Millisecond,
			MaxAppendBytes: 1 << 20, MaxInflightAppends: 16, MaxInflightBytes: 1 << 20,
			MaxUncommittedBytes: 1 << 20, MaxCacheBytes: 1 << 20, MaxPendingReads: 100,
		}, raft.Restored{}, g.now)
		if err != nil {
			log.Fatal(err)
		}
		g.replicas[id] = r
	}
	return g
}

// run lets time pass, in steps of a millisecond.
func (g *trio) run(d time.Duration) {
	for end := g.now + d; g.now < end; g.now += time.Millisecond {
		for _, id := range trioIDs {
			if r := g.replicas[id]; r != nil {
				g.turn(r)
			}
		}
	}
}

// turn gives a replica the time, and does what the replica asks for.
func (g *trio) turn(r *raft.Raft) {
	if g.now >= r.Deadline() {
		r.Tick(g.now)
	}
	out := r.Output()
	for _, m := range out.Messages {
		if to := g.replicas[m.To]; to != nil {
			to.Receive(g.now, m)
		}
	}
	if out.HasPersist {
		// A real program first writes out.Persist to its disk, and waits for the sync.
		r.Persisted(out.Persist.Seq)
	}
	for r.Applied() < r.Applicable() {
		// This short log stays in memory. A real program may have to read entries from its disk.
		entries, _ := r.Slice(r.Applied()+1, r.Applicable(), 1<<20)
		for _, e := range entries {
			if e.Kind == raft.EntryNormal {
				fmt.Printf("replica %d applies %q (index %d, term %d)\n", r.ID(), e.Data, e.Index, e.Term)
			}
			r.SetApplied(e.Index)
		}
	}
}

// propose waits for a leader, lets it replicate a command, and returns its ID.
func (g *trio) propose(command string) raft.ReplicaID {
	for {
		for _, id := range trioIDs {
			if r := g.replicas[id]; r != nil && r.Role() == raft.Leader {
				fmt.Printf("replica %d leads term %d\n", id, r.Term())
				if _, _, err := r.Propose(g.now, [][]byte{[]byte(command)}); err != nil {
					log.Fatal(err)
				}
				g.run(time.Second)
				return id
			}
		}
		g.run(time.Millisecond)
	}
}

// Three replicas elect a leader and apply a command. The leader then fails, and the other two
// continue. Each new leader first appends an empty entry, so the commands get the indexes 2 and 4.
func Example() {
	g := newTrio()
	leader := g.propose("x=1")
	delete(g.replicas, leader)
	g.propose("x=2")
	// Output:
	// replica 1 leads term 1
	// replica 1 applies "x=1" (index 2, term 1)
	// replica 2 applies "x=1" (index 2, term 1)
	// replica 3 applies "x=1" (index 2, term 1)
	// replica 3 leads term 2
	// replica 3 applies "x=2" (index 4, term 2)
	// replica 2 applies "x=2" (index 4, term 2)
}
