id: READ-10
title: a follower moves its commit index to the read index, though its log may not match
origin: external
source: "scylladb/scylladb PR#29216"
seeds: 10000
oracles: [core-invariant/RAFT-20, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: State/commit
edits:
  - package: raft
    func: Raft.onReadIndexResp
    old: 'r.reads.readIndex = max(r.reads.readIndex, m.LogIndex)'
    new: |
      r.reads.readIndex = max(r.reads.readIndex, m.LogIndex)
      r.commit = max(r.commit, min(m.LogIndex, r.log.last))
