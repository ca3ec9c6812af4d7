# A delayed Unlock releases a later acquisition by the same lease.
id: STORE-05
title: Unlock ignores its fencing token
origin: own
source: no system in particular
testbed: in-process
oracles: [locks]
plan: RESTORE-08
edits:
  - package: kv/service
    func: Service.Unlock
    old: 'token != 0 && token != entry.Version'
    new: 'false'
