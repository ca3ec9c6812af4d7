id: TXN-22
title: a decision is looked for after the session of its transaction
origin: own
source: "package machine, CmdQueryDecision"
sharded: true
directed:
  package: ./kv/machine
  run: TestTheHomeDecidesOnce
specification:
  class: covered
  rule: RejectQuery/not-recorded
  test: {package: ./spec/commitcheck, run: TestAQueryFindsACommitAfterTheSessionHasEnded}
edits:
  - package: kv/machine
    func: Machine.settleTxn
    old: 'ref := c.Txn.Refs[0]'
    new: |
      ref := c.Txn.Refs[0]
      if m.sessions.byID[c.Session] == nil {
      	res.Status = StatusAborted
      	return
      }
