id: OVERLOAD-28
title: a node queues responses that its connection cannot deliver in time
origin: own
source: "package flow, FLOW-4"
directed:
  package: ./testsuite/inprocess
  run: TestResponsesOnSlowClientLinks/goodput-etcd
edits:
  - package: kv/flow
    func: Backlog.sheds
    old: 'b.responses < minBacklog'
    new: 'b.responses >= 0'
