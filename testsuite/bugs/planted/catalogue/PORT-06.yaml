# A user can attach a key to another user's lease, which that user then cannot renew.
id: PORT-06
title: the leases in the failure branch of a transaction are not authorized
origin: own
source: no system in particular
testbed: dialogs
oracles: [dialog]
edits:
  - package: kv/keyspace
    func: appendLeases
    old: ', op.RequestTxn.GetFailure()'
    new: ''
