id: SHARD-01b
title: clients hash keys over the partitions that exist so far, and nodes do not check them
origin: external
source: "tikv/tikv#14699; bootjp/elastickv a2022834 (#930)"
sharded: true
quick: true
oracles: [routing/two-partitions, linearizability, read-index]
specification:
  class: other-layer
edits:
  - package: kv/node/front
    func: request.route
    old: 'err = checkKeys(&t.Cluster, partition, q.req.Ops)'
    new: ''
  - package: kv/client/core
    func: Core.groupOf
    old: 'return c.partition(now, r.partitionOf(key))'
    new: |
      few := r.table
      few.partitions = 0
      for i := range r.places {
      	if len(r.places[i].replicas) > 0 {
      		few.partitions++
      	}
      }
      few.partitions = max(few.partitions, 1)
      return c.partition(now, few.partitionOf(key))
