id: SLOW-12
title: every attempt of a transaction times out before a slow participant votes
origin: own
source: "package txn, TPC-10"
oracles: [liveness/load]
load: true
sharded: true
seeds: 600
specification:
  class: not-safety
edits:
  - package: kv/txn
    func: timeouts.transaction
    old: 't.limits.Timeout << t.doublings'
    new: 't.limits.Timeout'
