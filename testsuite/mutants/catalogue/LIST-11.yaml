id: LIST-11
title: a page forgets that keys follow when the merge of its partitions cuts it short
origin: own
source: "package kv/machine, MACH-22"
sharded: true
oracles: [lists, serializability, model]
edits:
  - package: kv/machine
    func: Cut.Page
    old: 'pairs, more = pairs[:n], true'
    new: 'pairs = pairs[:n]'
