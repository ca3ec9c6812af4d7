id: OVERLOAD-18
title: a commit that is refused for lack of room loses its reservation
origin: own
source: "package core, CORE-40"
oracles: [starvation]
sharded: true
seeds: 10000
specification:
  class: not-safety
edits:
  - package: kv/txn
    func: coordination.keepClientReservation
    old: '!c.ownTicket'
    new: 'false'
