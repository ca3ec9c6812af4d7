id: LIST-12
title: a count includes the last key of its previous page again
origin: own
source: "package kv/machine, MACH-22"
oracles: [model]
specification:
  class: outside
  reason: The specifications do not include the keys of a page.
edits:
  - package: kv/machine
    func: Cut.Count
    old: 'rest = r.After(after.Key, false)'
    new: 'rest = r.Intersect(kvop.Range{From: after.Key})'
