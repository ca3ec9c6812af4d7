id: REPL-25
title: a follower acknowledges durable entries before its new term is durable
origin: own
source: "package raft, RAFT-8"
oracles: [specification]
quick: true
specification:
  class: covered
  rule: Acknowledge/term-durable
edits:
  - package: raft
    func: Raft.releaseDurable
    old: 'if r.durableState.Term != r.term {'
    new: |
      if r.durableState.Term != r.term {
      	r.releaseAck()
