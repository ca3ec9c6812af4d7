id: TTL-06
title: a key that is written twice in one command gets the TTL of the first write
origin: own
source: "Holdfast: pipelines of Redis clients"
oracles: [leases]
edits:
  - package: kv/machine
    func: expiryTable.attachAll
    old: '|| e.lastWrite(op.Key) > i {'
    new: '{'
