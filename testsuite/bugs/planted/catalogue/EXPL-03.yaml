id: EXPL-03
title: the explorer finds that the vote is volatile, so that there are two votes after a restart
origin: external
source: akka-raft#62
quick: true
directed:
  package: ./raft
  run: TestExploreThreeNodesTwoTermsOneEntryOneCrash
specification:
  class: covered
  rule: State/vote
edits:
  - package: raft
    func: New
    old: 'term: hs.Term, vote: hs.Vote, log: newLog(&restored, cfg.MaxCacheBytes),'
    new: 'term: hs.Term, vote: 0, log: newLog(&restored, cfg.MaxCacheBytes),'
