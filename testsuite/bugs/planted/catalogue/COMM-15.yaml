id: COMM-15
title: a follower applies entries that are not yet durable on its own disk
origin: external
source: "camunda/camunda PR#30354; tikv/tikv#10078, #7353"
seeds: 20000
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, linearizability, read-index, liveness, "crash/machine: partition : entry"]
specification:
  class: not-safety
  reason: The entries are committed, so applying them is safe. The replica may fail after a crash.
edits:
  - package: raft
    func: Raft.Applicable
    old: 'return max(r.log.snapIndex, min(r.commit, r.log.durable)) }'
    new: 'return max(r.log.snapIndex, r.commit) }'
