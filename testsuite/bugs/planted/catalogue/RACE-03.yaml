id: RACE-03
title: two concurrent calls of Unlock both release the lock
origin: own
source: "package kv/service, PLAIN-4"
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/service
    func: Service.Unlock
    old: '{Kind: core.RequireVersion, Key: entry.Key, ExpectVersion: entry.Version},'
    new: ''
