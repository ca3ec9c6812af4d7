id: SHARD-01b
title: clients hash keys over the partitions that exist so far, and nodes do not check them
origin: external
source: "tikv/tikv#14699; bootjp/elastickv a2022834 (#930)"
sharded: true
oracles: [routing/two-partitions, linearizability, read-index]
specification:
  class: other-layer
edits:
  - package: kv/node/front
    func: request.route
    old: 'err = checkKeys(&t.Cluster, partition, q.req)'
    new: ''
  - package: kv/client/core
    func: router.groupOf
    old: 'return r.partition(now, r.routes.partitionOf(key))'
    new: |
      few := r.routes.table
      few.partitions = 0
      for i := range r.routes.places {
      	if len(r.routes.places[i].replicas) > 0 {
      		few.partitions++
      	}
      }
      few.partitions = max(few.partitions, 1)
      return r.partition(now, few.partitionOf(key))
