id: TTL-04
title: a key that was overwritten expires with its old lease
origin: own
source: Holdfast, the versions of attachments
oracles: [model/expiry]
quick: true
edits:
  - package: kv/machine
    func: expiryTable.sweepRange
    old: 'current.Version == e.version'
    new: 'current.Version >= e.version'
