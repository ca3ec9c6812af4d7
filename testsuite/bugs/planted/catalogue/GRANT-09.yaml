# Any user who knows the ID of a lease can revoke it, and release its locks.
id: GRANT-09
title: a lease belongs to all clients with the role of its owner
origin: own
source: no system in particular
testbed: dialogs
oracles: [dialog]
edits:
  - package: kv/auth
    func: Permit.CheckLease
    old: 'owner != LeaseOwner{p.who.Role, p.who.Name}'
    new: 'owner.Role != p.who.Role'
