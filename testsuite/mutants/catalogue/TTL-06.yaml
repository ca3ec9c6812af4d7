id: TTL-06
title: a key that is written twice in one command ends as the first write says
source: "Holdfast: pipelines of Redis clients"
oracles: [leases]
edits:
  - file: kv/machine/expiry.go
    old: "slices.ContainsFunc(ops[i+1:], "
    new: "slices.ContainsFunc(ops[:0], "
