id: REPL-10
title: the match index is taken from the leader's current log instead of the response
source: MIT 6.824 student guide
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-machine-safety, state-hash, durability, recovery, monotone-progress, configuration, linearizability, read-index, liveness, node-failure, crash]
edits:
  - file: raft/leader.go
    old: |2
      	news := p.progress.Ack(m.LogIndex)
    new: |2
      	news := p.progress.Ack(p.progress.Next() - 1)
