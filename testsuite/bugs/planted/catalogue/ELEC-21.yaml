id: ELEC-21
title: a replica without a vote campaigns after TimeoutNow
origin: external
source: "etcd-io/raft 816fc51 (cockroachdb/cockroach#8535)"
seeds: 8000
oracles: [rules/timeout-now-obeyed]
specification:
  class: not-safety
  reason: The candidate still needs the votes of a quorum of voters, which makes any replica a safe leader.
edits:
  - package: raft
    func: Raft.onTimeoutNow
    old: 'if m.From != r.leader || !r.promotable() || !r.config.Contains(uint64(r.id)) || r.diskHangs() {'
    new: 'if m.From != r.leader || r.diskHangs() {'
