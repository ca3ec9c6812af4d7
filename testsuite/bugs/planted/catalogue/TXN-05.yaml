id: TXN-05
title: the coordinator partition forgets a decision when the first participant has committed
origin: external
source: "tidb#22245"
sharded: true
seeds: 10000
oracles: [serializability]
specification:
  class: covered
  rule: Forget/acknowledged
edits:
  - package: kv/machine
    func: coordinator.forget
    old: 'slices.Delete(refs, i, i+1)'
    new: 'refs[:0]'
