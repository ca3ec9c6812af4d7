id: TXN-23
title: a retry of a committed transaction prepares again after the coordinator partition rejected it once
origin: own
source: "package txn, TPC-3; a bug of Holdfast, which lost the writes in other partitions"
sharded: true
directed:
  package: ./kv/txn
  run: TestARejectedRetryDoesNotPrepareAgain
specification:
  class: covered
  rule: StartAttempt/not-committed
  test: {package: ./kv/txn, run: TestARejectedRetryDoesNotPrepareAgain}
edits:
  - package: kv/txn
    func: Manager.turnRunning
    old: 'c.startAttempt()'
    new: 'c.prepare()'
