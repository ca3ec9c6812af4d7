id: TXN-26
title: a transaction that writes nothing is not retried although its reads have changed
origin: own
source: "package core, CORE-27"
sharded: true
oracles: [serializability]
specification:
  class: outside
  reason: The specification does not include the client's retries and its validation of reads.
edits:
  - package: kv/client/core
    func: TxnRun.validated
    old: 'changed || changedBack'
    new: 'changed && changedBack'
