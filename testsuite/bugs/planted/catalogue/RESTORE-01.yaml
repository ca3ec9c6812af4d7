id: RESTORE-01
title: versions restart from the log index after a restore
origin: external
source: "etcd#16028: revisions went back after a restore"
quick: true
oracles: [linearizability, snapshot]
edits:
  - package: kv/machine
    func: versionState.at
    old: 'return index + v.restoreBase'
    new: 'return index'
