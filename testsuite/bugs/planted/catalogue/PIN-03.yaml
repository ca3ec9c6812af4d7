id: PIN-03
title: a participant forgets the lease of a put that it has prepared
origin: own
source: "MACH-30"
oracles: [model]
sharded: true
edits:
  - package: kv/machine
    func: cloneOps
    old: 'Lease: op.Lease'
    new: 'Lease: 0'
