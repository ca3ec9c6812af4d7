id: READ-24
title: a read joins a leadership confirmation round that began before the read
origin: own
source: "package raft, RAFT-10"
oracles: [specification]
quick: true
specification:
  class: covered
  rule: GrantReadIndex/confirmations-sent
edits:
  - package: raft
    func: Raft.startReads
    old: 'lease := r.holdsLease()'
    new: |
      if len(s.confirming) > 0 && len(s.waiting) > 0 {
      	s.confirming, s.waiting, s.index = append(s.confirming, s.waiting...), s.waiting[:0], r.commit
      }
      lease := r.holdsLease()
