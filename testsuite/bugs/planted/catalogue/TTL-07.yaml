# A key that a transaction writes with a TTL, or whose TTL it preserves, never expires if it is
# outside the coordinator partition.
id: TTL-07
title: a participant commits a key without its TTL
origin: external
source: "dapr/components-contrib#3482 (a key is written without its TTL)"
sharded: true
oracles: [model]
quick: true
edits:
  - package: kv/machine
    func: executor.applyPredicted
    old: 'if err := x.expiries.attachAll(e, version); err != nil { return err }'
    new: ''
