id: LOCK-16
title: a client that scans the queue of a lock forgets that it has dropped keys
origin: own
source: "CORE-24: the fallback for nodes of older versions"
oracles: [locks/out-of-turn, locks/two-holders]
edits:
  - package: kv/client/core
    func: placeRead.add
    old: 'place.Ahead[:p.query.Limit], true'
    new: 'place.Ahead[:p.query.Limit], false'
