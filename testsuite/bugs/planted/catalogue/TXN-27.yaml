id: TXN-27
title: a transaction whose commit failed on a changed read is reported as committed
origin: own
source: "package core, CORE-27"
sharded: true
oracles: [serializability]
specification:
  class: outside
  reason: The specification does not include the client's retries and its validation of reads.
edits:
  - package: kv/client/core
    func: TxnRun.committed
    old: 'case !res.ConditionFailed:'
    new: 'case !res.ConditionFailed || len(a.tx.required) == 0:'
