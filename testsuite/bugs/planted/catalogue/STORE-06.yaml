# A client repeats Lock on another node, and gets the lock. The first call then leaves the queue,
# and with that releases the lock behind the client's back.
id: STORE-06
title: a call of Lock gives up a place that a repeated call has taken over
origin: own
source: no system in particular
testbed: in-process
oracles: [locks, leases]
plan: CMDS-10
edits:
  - package: kv/service
    func: place.leaveItems
    old: 'Kind: core.RequireValue, Key: p.claim, ExpectValue: p.call'
    new: 'Kind: core.Get, Key: p.claim'
