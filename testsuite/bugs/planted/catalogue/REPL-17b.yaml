id: REPL-17b
title: a completed write of entries that a snapshot replaced marks the new log as durable
origin: external
source: "etcd-io/etcd#1690"
oracles: [rules/durable-index]
specification:
  class: covered
  rule: Acknowledge/entries-durable
  test: {package: ./raft/rafttest, run: TestGoldenScripts/corner_cases/snapshot_overtakes_a_write}
edits:
  - package: raft
    func: raftLog.reset
    old: 'l.writes[i].last = min(l.writes[i].last, l.durable)'
    new: '_ = i'
