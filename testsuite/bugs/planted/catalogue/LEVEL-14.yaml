id: LEVEL-14
title: a cluster that has no ID yet serves the clients of another cluster
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestEarlyClientIsBoundToAClusterWithoutAMember
specification:
  class: other-layer
edits:
  - package: kv/node/front
    func: request.checkCluster
    old: 'q.req.ClusterId == 0 ||'
    new: 'q.req.ClusterId == 0 || id == 0 ||'
