id: LOCK-14
title: the index of lock queues survives the installation of a Raft snapshot
origin: own
source: "MACH-25: a cache that outlives its state"
seeds: 6000
oracles: [locks/wrong-place, locks/wrong-holder, memory/accounting]
edits:
  - package: kv/machine
    func: Machine.Install
    old: 'm.state, m.stage = next, nil'
    new: 'next.store.queues = m.store.queues; m.state, m.stage = next, nil'
