id: TXN-23
title: a repetition of a committed transaction that the home first refuses asks for promises again
origin: own
source: "package txn, TPC-3; a bug of Holdfast, which lost the writes in other partitions"
sharded: true
directed:
  package: ./kv/txn
  run: TestARefusedRepetitionAsksForNoPromises
specification:
  class: covered
  rule: StartAttempt/not-committed
  test: {package: ./kv/txn, run: TestARefusedRepetitionAsksForNoPromises}
edits:
  - package: kv/txn
    func: Manager.turnRunning
    old: 'c.try()'
    new: 'c.prepare()'
