id: TXN-02
title: a coordinator that does not know whether its commit was executed aborts the prepared parts
origin: external
source: "cockroach#48301"
sharded: true
seeds: 20000
oracles: [serializability]
specification:
  class: covered
  rule: SendAbort/no-commit-in-doubt
edits:
  - package: kv/txn
    func: coordination.giveUp
    old: 'if why != replica.Unknown {'
    new: 'if true {'
