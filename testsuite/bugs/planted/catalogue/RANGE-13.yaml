id: RANGE-13
title: range locks are lost in a restart or a Raft snapshot
origin: own
source: "package kv/machine, MACH-17"
sharded: true
seeds: 10000
oracles: [specification/State/locks]
edits:
  - package: kv/machine
    func: participant.load
    old: 'p.add(txn)'
    new: |
      p.add(txn)
      clear(p.locks.ranges)
