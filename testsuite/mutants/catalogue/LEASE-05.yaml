id: LEASE-05
title: voters break the promise behind leases once they know a newer term
origin: external
source: "logcabin 4f74c25 (#56); vesoft-inc/nebula#5351"
directed:
  package: ./raft
  run: TestTermAloneDoesNotOpenTheDoor
specification:
  class: outside
  reason: Read leases depend on clocks, and the specification has no time.
edits:
  - package: raft
    func: Raft.leaderActive
    old: 'return r.mayBackLease()'
    new: 'return false'
