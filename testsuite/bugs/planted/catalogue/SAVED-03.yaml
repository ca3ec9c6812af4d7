# Restored leases get the least TTL, so their keys vanish after two seconds.
id: SAVED-03
title: a backup omits the TTLs of the leases of keyspaces
origin: own
source: no system in particular
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/keyspace
    func: exportedRecord
    old: ', TTL: l.ttl'
    new: ''
