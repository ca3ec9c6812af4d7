id: TXN-05
title: the home forgets a decision when the first partition has finished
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
    func: Machine.forget
    old: 'm.txns.decisions[r.Decision] = slices.Delete(refs, i, i+1)'
    new: 'm.txns.decisions[r.Decision] = refs[:0]'
