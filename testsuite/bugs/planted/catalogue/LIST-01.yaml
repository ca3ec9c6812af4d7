id: LIST-01
title: a list does not confirm the leadership of its partitions
origin: own
source: "package kv/node, NODE-26"
seeds: 10000
oracles: [serializability, model]
specification:
  class: covered
  rule: ServeRead/has-read-index
edits:
  - package: kv/node/front
    func: cutter.take
    old: 'c.LeaderRead(r, &confirmations[i])'
    new: 'c.Replicas.Use(r).ReadStale(&confirmations[i])'
