id: REACH-03
title: a node that was unreachable is never trusted again
origin: own
source: "package placement, PLACE-13"
oracles: [liveness]
sharded: true
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: complaints.receivePing
    old: 'delete(c.suspects, from)'
    new: ''
