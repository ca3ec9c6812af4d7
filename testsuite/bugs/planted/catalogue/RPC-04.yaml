# A key that arrived as an ordinary event, and whose deletion the watch missed because of a reset,
# stays in the map permanently.
id: RPC-04
title: WatchMap keeps a key that was created after it started and deleted before a reset
origin: external
source: "kubernetes/kubernetes#115620"
testbed: in-process
oracles: [liveness/clients]
edits:
  - package: kv/client
    func: WatchedMap.apply
    old: 'm.partitions[key] = e.Partition'
    new: 'if m.stale[e.Partition] != nil { m.partitions[key] = e.Partition }'
