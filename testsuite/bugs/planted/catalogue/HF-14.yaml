id: HF-14
title: a client does not say which cluster its requests are for
origin: own
source: Holdfast, a cluster that was wiped and bootstrapped again while a client kept running
oracles: [rules/request-without-cluster]
quick: true
sharded: true
edits:
  - package: kv/client/core
    func: op.request
    old: 'r.Partition, r.ClusterId = o.group.id, cluster'
    new: 'r.Partition = o.group.id'
