id: HF-16d
title: a node that is left over from a cluster of the same name spreads its table
origin: own
source: Holdfast, found by review
directed:
  package: ./kv/node
  run: TestTablesOfAnotherClusterAreIgnored
specification:
  class: other-layer
edits:
  - package: kv/node
    func: agent.applyResponse
    old: '&& (a.table == nil || t.Cluster.ID() == a.table.Cluster.ID()) {'
    new: '{'
