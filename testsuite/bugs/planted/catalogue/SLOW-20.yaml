id: SLOW-20
title: a snapshot is retried during the cooldown, so partitions take turns at rejecting it
origin: own
source: "package flow, FLOW-5"
directed:
  package: ./kv/client
  run: TestSnapshotIsRetriedAfterTheCooldown
edits:
  - package: kv/client
    func: Client.snapshot
    old: 'cooldown+rand.N(2*pause)'
    new: '0*cooldown+rand.N(2*pause)'
