id: VIEW-02
title: a leader confirms its state of a snapshot without a majority
origin: external
source: "stale reads of leaders, such as consul#54, in snapshots of all partitions"
directed:
  package: ./kv/replica
  run: TestOldLeadersConfirmNoSnapshot
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: Replica.Confirm
    old: 'r.Read(&confirmation{Reader: c, replica: r, snapshot: snapshot, term: r.gate.term})'
    new: |
      read := r.Read
      if r.raft.Role() == raft.Leader {
      	read = r.ReadStale
      }
      read(&confirmation{Reader: c, replica: r, snapshot: snapshot, term: r.gate.term})
