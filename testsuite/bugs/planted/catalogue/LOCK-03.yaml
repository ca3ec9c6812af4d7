id: LOCK-03
title: a lease that was lost is held again after a late response
origin: own
source: "CORE-23; a client that was paused, and then finds the response to its renewal"
oracles: [locks]
edits:
  - package: kv/client/core
    func: Lease.renewed
    old: 'if l.Ended(now) || now.Sub(c.sent) >= l.term {'
    new: 'if l.ended {'
