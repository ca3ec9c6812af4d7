id: VIEW-01
title: a leader lets writes pass as soon as it has kept its state for a snapshot of all partitions
origin: own
source: "the gate of kv/replica: writes must wait until all partitions have kept theirs"
sharded: true
oracles: [snapshot/no-moment]
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: Replica.holdsWrites
    old: |
      if now < g.until && r.raft.Role() == raft.Leader && r.raft.Term() == g.term {
      	return true
    new: |
      if now < g.until && r.raft.Role() == raft.Leader && r.raft.Term() == g.term {
      	return g.view != nil
