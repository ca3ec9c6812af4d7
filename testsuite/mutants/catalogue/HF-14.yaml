id: HF-14
title: a client does not say which cluster its requests are for
origin: own
source: Holdfast, a cluster that was wiped and founded again while a client lived on
directed:
  package: ./kv/client/core
  run: TestWipedClusterIsNoticed
edits:
  - package: kv/client/core
    func: Core.request
    old: 'r.Partition, r.ClusterId = o.group.id, c.routes.cluster'
    new: 'r.Partition = o.group.id'
