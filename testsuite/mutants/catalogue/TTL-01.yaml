id: TTL-01
title: keys expire by the wall clock of the leader
origin: own
source: "SESS-03; stores that compare timestamps"
oracles: [leases, locks]
quick: true
edits:
  - package: kv/machine
    func: Machine.advance
    old: 'm.leases.clock += int64(min(c.Seq, uint64(MaxAdvance)))'
    new: 'm.leases.clock = max(m.leases.clock+int64(min(c.Seq, uint64(MaxAdvance))), m.meta.logTime)'
