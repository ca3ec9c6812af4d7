id: VIEW-02
title: a leader confirms its view for a cluster snapshot without a majority
origin: external
source: "stale reads of leaders, such as consul#54, in cluster snapshots"
oracles: [rules/view-without-majority]
quick: true
sharded: true
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: Barrier.Confirm
    old: 'b.reads.Read(&confirmation{Reader: c, barrier: b, snapshot: snapshot, term: b.term})'
    new: |
      read := b.reads.Read
      if b.raft.Role() == raft.Leader {
      	read = b.reads.(*Replica).ReadStale
      }
      read(&confirmation{Reader: c, barrier: b, snapshot: snapshot, term: b.term})
