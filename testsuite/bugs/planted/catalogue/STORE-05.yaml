# A delayed Unlock releases a later acquisition by the same lease.
id: STORE-05
title: Unlock ignores its fencing token
origin: own
source: no system in particular
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/service
    func: Service.Unlock
    old: 'token != 0 && token != entry.Version'
    new: 'false'
