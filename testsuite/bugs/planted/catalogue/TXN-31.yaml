id: TXN-31
title: a coordinator that does not know whether its commit was executed tells the client that it was aborted
origin: own
source: "package txn, TPC-5"
sharded: true
oracles: [specification/AnswerAborted/is-aborted]
specification:
  class: covered
  rule: AnswerAborted/is-aborted
edits:
  - package: kv/txn
    func: coordination.giveUp
    old: 'c.end().WriteDropped(why)'
    new: |
      w := c.end()
      if why == replica.Unknown {
        w.Written(&machine.Result{Status: machine.StatusAborted})
        return
      }
      w.WriteDropped(why)
