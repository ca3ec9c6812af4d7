id: STUCK-04
title: a leader with lossy links counts as healthy while each reconnection lets some entries pass
origin: own
source: "Holdfast 18c535b9"
testbed: in-process
oracles: [honesty]
specification:
  class: not-safety
edits:
  - package: kv/replica
    func: Replica.waitedTooLong
    old: 'r.health.LosesLargeMessages() &&'
    new: 'false &&'
