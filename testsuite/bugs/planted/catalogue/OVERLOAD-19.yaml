id: OVERLOAD-19
title: a coordinator resends prepares that are merely waiting
origin: own
source: "package txn, TPC-10"
oracles: [liveness/load]
load: true
sharded: true
seeds: 200
specification:
  class: not-safety
edits:
  - package: kv/txn
    func: timeouts.resendAfter
    old: '2*t.latency[g]'
    new: '0*t.latency[g]'
