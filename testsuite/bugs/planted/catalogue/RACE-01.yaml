id: RACE-01
title: of two calls that add a partition to a lease, one overwrites the other in its record
origin: own
source: "package kv/service, PLAIN-3"
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/service
    func: Execution.attach
    old: '{Kind: core.CASVersion, Key: l.key(), ExpectVersion: l.version, Value: value, KeepTTL: true}'
    new: '{Kind: core.Put, Key: l.key(), Value: value, KeepTTL: true}'
