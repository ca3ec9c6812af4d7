id: LOCK-17
title: a late read brings back a key whose deletion the waiter has already seen
origin: own
source: "lost wake-ups: a read and a watch that overtake each other"
oracles: [locks/lost-wake-up, liveness]
edits:
  - package: kv/client/core
    func: lockWatch.adopt
    old: 'w.more, w.moved = place.More, false'
    new: 'w.ahead, w.more, w.moved = place.Ahead, place.More, false'
