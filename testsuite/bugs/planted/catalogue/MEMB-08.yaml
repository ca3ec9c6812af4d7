id: MEMB-08
title: a new leader leaves an inherited joint configuration before it is committed
origin: external
source: "camunda/camunda#60086"
quick: true
oracles: [configuration/overlapping, core-invariant]
specification:
  class: covered
  rule: LeaderAppend/committed-in-term
edits:
  - package: raft
    func: Raft.becomeLeader
    old: 'r.appendOwn([]Entry{{Index: r.log.last + 1, Term: r.term, Kind: EntryNoOp}})'
    new: |
      r.appendOwn([]Entry{{Index: r.log.last + 1, Term: r.term, Kind: EntryNoOp}})
      if c := r.latest(); c.config.Joint() {
      	r.appendConfig(c.config.Leave())
      }
