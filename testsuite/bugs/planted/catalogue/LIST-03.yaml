id: LIST-03
title: a list omits the writes of a committed transaction that its participant has not applied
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
    old: 'coordinator != nil && indexOfRef(coordinator.committed, ref) >= 0'
    new: 'coordinator != nil && indexOfRef(nil, ref) >= 0'
