id: RES-07
title: a coordinator's reservation ends before its prepare requests have crossed slow links
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestTransactionsEndOnSlowLinks/^get$/^500ms
specification:
  class: not-safety
edits:
  - package: kv/txn
    func: coordination.hold
    old: 'votesPerHold*c.manager.timeouts.latency[p.Group]'
    new: '0*c.manager.timeouts.latency[p.Group]'
