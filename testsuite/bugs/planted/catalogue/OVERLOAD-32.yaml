id: OVERLOAD-32
title: a node does not report that it sheds the responses to a slow client
origin: own
source: "package flow, FLOW-4"
directed:
  package: ./testsuite/inprocess
  run: TestResponsesOnSlowClientLinks/goodput
edits:
  - package: kv/server
    func: problemWatch.poll
    old: 's.service.TakeCongested()'
    new: 'false'
