id: SLOW-17
title: a candidate that cannot win takes each new term from the one that can
origin: own
source: "package raft, split votes"
directed:
  package: ./raft
  run: TestCandidateYieldsToARivalWithALongerLog
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.retryAfterSplitVote
    old: 'r.electionTimeout()*3/2'
    new: '0'
