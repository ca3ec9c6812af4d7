# A later page of a scan misses the writes of a transaction that was acknowledged before the page
# was requested.
id: READ-25
title: only the first page of a scan waits for key locks
origin: external
source: "pingcap/tispark#2089"
sharded: true
oracles: [specification, model]
specification:
  class: covered
  rule: ReadKey/not-write-locked
edits:
  - package: kv/node/front
    func: request.blocked
    old: 'return m.ScanBlocked(q.req.ScanPrefix)'
    new: 'return len(q.req.ScanAfter) == 0 && m.ScanBlocked(q.req.ScanPrefix)'
