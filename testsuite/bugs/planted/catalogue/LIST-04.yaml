id: LIST-04
title: a list shows the writes of a transaction that is only prepared
origin: own
source: "package kv/machine, MACH-22"
sharded: true
oracles: [serializability, model]
specification:
  class: covered
  rule: ListPart/merges-recorded-parts
edits:
  - package: kv/machine
    func: Cut.committedWrites
    old: 'indexOfRef(coordinator.committed, ref) >= 0'
    new: 'ref.Index != 0'
