id: READ-03
title: a new leader serves reads before it has committed an entry of its own term
origin: external
source: etcd#7331, tikv#6340
quick: true
oracles: [linearizability, read-index, core-invariant, configuration]
specification:
  class: covered
  rule: LeaderAppend/committed-in-term
edits:
  - package: raft
    func: Raft.committedInTerm
    old: 'return r.commit >= r.leading.start }'
    new: 'return true }'
