id: LIST-14
title: a validation that has lost the history of writes succeeds
origin: own
source: "package kv/client/core, CORE-28"
sharded: true
oracles: [serializability, model]
specification:
  class: covered
  rule: State/unchanged
edits:
  - package: kv/node/front
    func: partitionCheck.Read
    old: 'p.changed = written || !known'
    new: 'p.changed = written'
