id: LIST-12
title: a count includes the last key of its previous page again
origin: own
source: "package kv/machine, MACH-22"
oracles: [model]
edits:
  - package: kv/machine
    func: Cut.Count
    old: 'rest = r.After(after.Key, false)'
    new: 'rest = r.Intersect(kvop.Range{From: after.Key})'
