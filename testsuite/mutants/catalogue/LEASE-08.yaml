id: LEASE-08
title: the lease is checked against the time before a pause
origin: external
source: "yugabyte/yugabyte-db#16 (frozen machine scenario); rqlite PR#1930 discussion"
directed:
  package: ./raft
  run: TestDissertation641_LeaseLastsFromTheSendingOfTheRound
specification:
  class: outside
  reason: Read leases depend on clocks, and the specification has no time.
edits:
  - package: raft
    func: Raft.Read
    old: 'r.advance(now)'
    new: ''
