id: LEVEL-13
title: a node gives out a routing table before it knows its cluster's ID
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestEarlyClientIsBoundToAClusterWithoutAMember
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Directory.RoutingTable
    old: 'd.awaitsID()'
    new: 'false'
