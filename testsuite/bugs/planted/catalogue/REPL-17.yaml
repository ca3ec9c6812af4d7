id: REPL-17
title: a completed write of entries that were replaced meanwhile marks the new ones as durable
origin: external
source: etcd#1690
seeds: 20000
oracles: [core-invariant, recovery, crash, durability, state-hash]
specification:
  class: covered
  rule: Acknowledge/entries-durable
edits:
  - package: raft
    func: raftLog.truncateFrom
    old: 'l.writes[i].last = min(l.writes[i].last, l.last)'
    new: '_ = i'
