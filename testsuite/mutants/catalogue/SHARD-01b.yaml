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
  - package: kv/node
    func: Node.route
    old: |
      for _, op := range q.req.Ops {
      	if op == nil || q.req.Kind == kvpb.RequestKind_TXN {
      		continue // checkRequest says so; a transaction may have any keys
      	}
      	if message := misplaced(&t.Cluster, partition, op.Key); message != "" {
      		q.refuse(kvpb.Code_INVALID, message)
      		return false
      	}
      }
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
