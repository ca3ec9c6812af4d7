id: LEASE-08
title: the read lease is checked against a time that was read before a pause
origin: external
source: "yugabyte/yugabyte-db#16 (frozen machine scenario); rqlite PR#1930 discussion"
oracles: [rules/read-after-lease]
specification:
  class: outside
  reason: The specification has no time, so it notices an invalid lease only if a read uses it after the next election.
edits:
  - package: raft
    func: Raft.Read
    old: 'r.advance(now)'
    new: ''
