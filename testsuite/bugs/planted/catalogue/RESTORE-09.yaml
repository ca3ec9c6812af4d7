# The other partitions refuse their clients forever.
id: RESTORE-09
title: a restore that has ended in one partition counts as finished
origin: own
source: no system in particular
testbed: in-process
oracles: [liveness]
edits:
  - package: kv/client/core
    func: Restorer.Ended
    old: '!slices.ContainsFunc(r.parts, func(p *restorePart) bool { return !p.done })'
    new: 'slices.ContainsFunc(r.parts, func(p *restorePart) bool { return p.done })'
