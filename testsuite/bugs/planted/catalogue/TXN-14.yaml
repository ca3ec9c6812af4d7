id: TXN-14
title: a new attempt reuses the prepared transaction of an earlier one, which a late message aborts
origin: own
source: "package txn, TPC-4"
oracles: [specification/ReceiveVote/same-attempt]
sharded: true
specification:
  class: covered
  rule: ReceiveVote/same-attempt
edits:
  - package: kv/machine
    func: participant.prepare
    old: |
      if old != nil && !old.attempt.Before(c.Txn.Attempt) {
      	if old.attempt != c.Txn.Attempt {
    new: |
      if old != nil {
      	if c.Txn.Attempt.Before(old.attempt) {
