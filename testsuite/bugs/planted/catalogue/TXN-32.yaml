id: TXN-32
title: a coordinator with all votes reports a commit, although a condition of its own partition has failed
origin: own
source: "package kv/machine, MACH-16"
sharded: true
oracles: [serializability, model]
specification:
  class: covered
  rule: AnswerCommitted/is-committed
edits:
  - package: kv/txn
    func: decision.Written
    old: 'c.end().Written(res)'
    new: |
      told := *res
      if told.Status == machine.StatusConditionFailed && !slices.ContainsFunc(c.votes, func(v vote) bool { return !v.prepared }) {
        told.Status = machine.StatusOK
      }
      c.end().Written(&told)
