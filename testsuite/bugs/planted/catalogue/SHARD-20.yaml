id: SHARD-20
title: a drained node loses replicas that no other node can take
origin: own
source: "Holdfast, three nodes with three replicas, one of them drained"
sharded: true
oracles: [placement/drained-too-far]
edits:
  - package: kv/placement
    func: nodeStatus.lingers
    old: 'x.State == Draining && !x.Forced }'
    new: 'x.State == Draining && x.Forced }'
