# A batch across partitions that deletes a key and then reads it gets an empty value that is marked
# as found, if the key is outside the coordinator partition.
id: TXN-30
title: a get in a participant finds a key that the same transaction has deleted
origin: external
source: "surrealdb/surrealkv#18"
sharded: true
oracles: [model]
specification:
  class: outside
  reason: The specification of two-phase commit does not include the results of operations.
edits:
  - package: kv/machine
    func: executor.predictResults
    old: 'if effect == deletesKey {'
    new: 'if effect == readsKey && e.first(i).lastWrite(key) >= 0 { current.Found = true }; if effect == deletesKey {'
