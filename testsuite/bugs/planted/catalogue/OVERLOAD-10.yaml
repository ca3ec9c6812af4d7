id: OVERLOAD-10
title: a short stall pauses large writes for three times as long
origin: own
source: "package node, NODE-16"
oracles: [liveness/load]
load: true
sharded: true
seeds: 70
specification:
  class: not-safety
edits:
  - package: kv/node/front
    func: largeWrites.finished
    old: 'maxPause'
    new: 'time.Hour'
