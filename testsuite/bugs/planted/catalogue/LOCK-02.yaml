id: LOCK-02
title: a renewal counts from its response instead of from when it was sent
origin: own
source: "LEASE-01 on the side of the client"
quick: true
oracles: [locks]
edits:
  - package: kv/client/core
    func: Lease.renewed
    old: 'p.renewed, p.next = c.sent, c.sent.Add(l.term/renewals)'
    new: 'p.renewed, p.next = now, now.Add(l.term/renewals)'
