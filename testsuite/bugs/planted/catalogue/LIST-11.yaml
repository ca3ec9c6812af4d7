id: LIST-11
title: a page forgets that keys follow when the merge of its partitions cuts it short
origin: own
source: "package kv/machine, MACH-22"
sharded: true
oracles: [lists, serializability, model]
specification:
  class: outside
  reason: The specifications do not include the keys of a page.
edits:
  - package: kv/machine
    func: Cut.Page
    old: 'pairs, more = pairs[:n], true'
    new: 'pairs = pairs[:n]'
