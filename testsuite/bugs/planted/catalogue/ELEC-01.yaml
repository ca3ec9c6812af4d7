id: ELEC-01
title: the vote is volatile, so a restarted node can vote twice in one term
origin: external
source: akka-raft#62
quick: true
oracles: [recovery, election-safety, leadership]
specification:
  class: covered
  rule: State/vote
edits:
  - package: raft
    func: New
    old: 'term: hs.Term, vote: hs.Vote, log: newLog(&restored, cfg.MaxCacheBytes),'
    new: 'term: hs.Term, vote: 0, log: newLog(&restored, cfg.MaxCacheBytes),'
