id: ELEC-01
title: the vote is volatile, so a restarted node can vote twice in one term
source: akka-raft#62
oracles: [recovery, election-safety, leadership]
edits:
  - file: raft/raft.go
    old: |2
      		term: hs.Term, vote: hs.Vote, log: newLog(&restored, cfg.MaxCacheBytes),
    new: |2
      		term: hs.Term, vote: 0, log: newLog(&restored, cfg.MaxCacheBytes),
