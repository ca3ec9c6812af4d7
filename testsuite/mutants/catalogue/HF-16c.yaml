id: HF-16c
title: the driver concludes from the report of an unknown node which replicas are gone
origin: own
source: Holdfast, found by review
directed:
  package: ./kv/node
  run: TestStrangersLeadNoPartitions
specification:
  class: other-layer
edits:
  - package: kv/node
    func: agent.deliverReport
    old: 'if a.isStranger(from) || a.isRemoved(from) {'
    new: 'if a.isRemoved(from) {'
