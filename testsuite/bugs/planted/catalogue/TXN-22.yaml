id: TXN-22
title: a query misses a commit decision if the session of its transaction has ended
origin: own
source: "package machine, CmdQueryDecision"
sharded: true
oracles: [specification/RejectQuery/not-recorded]
specification:
  class: covered
  rule: RejectQuery/not-recorded
edits:
  - package: kv/machine
    func: coordinator.queryDecision
    old: 'ref := c.Txn.Refs[0]'
    new: |
      ref := c.Txn.Refs[0]
      if co.sessions.byID[c.Session] == nil {
      	res.Status = StatusAborted
      	return
      }
