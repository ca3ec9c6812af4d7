# A delayed Unlock releases a later acquisition by the same lease.
id: STORE-05
title: Unlock ignores its fencing token
origin: own
source: no system in particular
testbed: in-process
oracles: [locks]
edits:
  - package: kv/grpcio/store
    func: Service.Unlock
    old: 'in.FencingToken != 0 && in.FencingToken != entry.Version'
    new: 'false'
