id: TTL-01
title: keys expire by the wall clock of the leader
origin: own
source: "SESS-03; stores that compare timestamps"
oracles: [leases, locks]
quick: true
edits:
  - package: kv/machine
    func: leaseTable.advanceClock
    old: 't.clock += int64(min(elapsed, uint64(MaxAdvance)))'
    new: 't.clock = max(t.clock+int64(min(elapsed, uint64(MaxAdvance))), t.store.meta.logTime)'
