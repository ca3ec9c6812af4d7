id: GAP-01
title: every scan steps over the deleted keys at the head of a queue
origin: own
source: "Holdfast edcdb9d7; STO-5"
directed:
  package: ./kv/storage
  run: TestTheHeadOfAQueueStaysCheap
edits:
  - package: kv/storage
    func: gapIndex.learn
    old: 'len(s.found) == 0'
    new: 'len(s.found) >= 0'
