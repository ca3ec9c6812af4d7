id: READ-27
title: a new leader grants a follower's request before it has committed an entry of its own term
origin: own
source: "package raft, RAFT-10"
oracles: [specification/GrantReadIndex/current-term]
specification:
  class: covered
  rule: GrantReadIndex/current-term
edits:
  - package: raft
    func: Raft.onReadIndex
    old: 'r.committedInTerm() &&'
    new: 'r.commit > 0 &&'
