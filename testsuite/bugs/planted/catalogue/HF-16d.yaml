id: HF-16d
title: a node that is left over from a cluster of the same name spreads its table
origin: own
source: Holdfast, found by review
oracles: [rules/table-of-another-cluster]
quick: true
sharded: true
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Agent.receiveResponse
    old: '&& (dir.table == nil || t.Cluster.ID() == dir.table.Cluster.ID()) {'
    new: '{'
