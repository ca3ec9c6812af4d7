id: TXN-01
title: the votes of an earlier attempt of a transaction count for the next one
origin: external
source: "cockroach#46596"
sharded: true
oracles: [serializability]
specification:
  class: covered
  rule: ReceiveVote/same-attempt
edits:
  - package: kv/txn
    func: Manager.receiveVote
    old: 'c.phase != preparing || c.attempt != msg.attempt {'
    new: 'c.phase != preparing {'
