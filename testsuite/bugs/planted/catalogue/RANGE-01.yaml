id: RANGE-01
title: a range check compares only the number of keys
origin: own
source: "package kv/machine, MACH-21"
oracles: [serializability, model]
edits:
  - package: kv/machine
    func: rangeChecker.holds
    old: 'got == want'
    new: 'got.Count == want.Count'
