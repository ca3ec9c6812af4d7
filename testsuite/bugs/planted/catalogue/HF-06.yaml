id: HF-06
title: a restarted node has the partition table, but does not send it to others
origin: own
source: Holdfast, seed 251 with partitions
sharded: true
seeds: 10000
oracles: [liveness]
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Directory.load
    old: 'd.encoded = placement.AppendTable(nil, d.table)'
    new: ''
