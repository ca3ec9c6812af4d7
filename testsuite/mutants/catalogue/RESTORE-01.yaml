id: RESTORE-01
title: versions begin again after a restore
origin: external
source: "etcd#16028: revisions went back after a restore"
quick: true
oracles: [linearizability, snapshot]
edits:
  - package: kv/machine
    func: restore.version
    old: 'return index + r.base'
    new: 'return index'
