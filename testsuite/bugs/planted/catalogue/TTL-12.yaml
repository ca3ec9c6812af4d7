# Leases then expire with the next periodic advance, up to half a second late.
id: TTL-12
title: the leader's timer ignores the deadlines of leases
origin: own
source: "MACH-15"
oracles: [rules]
quick: true
edits:
  - package: kv/machine
    func: Machine.NextExpiry
    old: 'min(m.expiries.nextDeadline, m.leases.queue.first())'
    new: 'm.expiries.nextDeadline'
