id: STUCK-01
title: a leader whose large messages are lost keeps leading
origin: own
source: "Holdfast 18c535b9"
testbed: in-process
oracles: [self-harm]
specification:
  class: not-safety
edits:
  - package: kv/replica
    func: Replica.watchProgress
    old: 'r.health.LosesLargeMessages() &&'
    new: 'false &&'
