id: LIST-13
title: a list shows a key that a committed transaction deletes
origin: own
source: "package kv/machine, MACH-22"
sharded: true
oracles: [serializability, model]
plan: LIST-03
specification:
  class: outside
  reason: The specifications do not include the keys of a page.
edits:
  - package: kv/machine
    func: evaluated.appendWrites
    old: 'dst = append(dst, write{key: key})'
    new: ''
