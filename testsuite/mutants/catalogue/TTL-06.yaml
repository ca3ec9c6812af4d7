id: TTL-06
title: a key that is written twice in one command ends as the first write says
origin: own
source: "Holdfast: pipelines of Redis clients"
quick: true
oracles: [leases]
edits:
  - package: kv/machine
    func: Machine.attachAll
    old: 'slices.ContainsFunc(ops[i+1:],'
    new: 'slices.ContainsFunc(ops[:0],'
