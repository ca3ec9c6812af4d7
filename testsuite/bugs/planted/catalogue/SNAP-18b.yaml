id: SNAP-18b
title: a snapshot is acknowledged before its index is durable in the log
origin: external
source: "canonical/raft 2a38d3d, #356; tikv/raft-rs 7e7322b (#417)"
quick: true
oracles: [rules/durable-index]
specification:
  class: covered
  rule: Acknowledge/entries-durable
edits:
  - package: raft
    func: raftLog.reset
    old: 'l.durable = min(l.durable, l.snapIndex)'
    new: 'l.durable = m.Index'
