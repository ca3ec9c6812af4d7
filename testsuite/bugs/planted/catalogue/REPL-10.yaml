id: REPL-10
title: the match index is taken from the leader's current log instead of the response
origin: own
source: MIT 6.824 student guide
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, linearizability, read-index, liveness, node-failure, crash]
specification:
  class: covered
  rule: AdvanceCommitIndex/acknowledgements-sent
edits:
  - package: raft
    func: Raft.onAppendResp
    old: 'news := p.progress.Ack(m.LogIndex)'
    new: 'news := p.progress.Ack(p.progress.Next() - 1)'
