id: TXN-23
title: a repetition of a committed transaction that the home first refuses asks for promises again
source: "package txn, TPC-3; a bug of Holdfast, which lost the writes in other partitions"
directed:
  package: ./kv/txn
  run: TestARefusedRepetitionAsksForNoPromises
edits:
  - file: kv/txn/coordinate.go
    old: |2
      		case c.phase == pausing:
      			c.try()
    new: |2
      		case c.phase == pausing:
      			c.prepare()
