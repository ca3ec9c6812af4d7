id: REPL-14
title: a follower commits up to the leader's commit index without knowing that its log matches
origin: external
source: MIT 6.824 student guide, KAFKA-14704
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: FollowCommit/within-match
edits:
  - package: raft
    func: Raft.advanceCommit
    old: |
      if min(leaderCommit, r.following.matched) > r.commit {
      	r.commit = min(leaderCommit, r.following.matched)
    new: |
      if min(leaderCommit, r.log.last) > r.commit {
      	r.commit = min(leaderCommit, r.log.last)
