id: HF-18
title: a watch that has to catch up with its state polls a stalled leader without pause
origin: own
source: Holdfast, found by an in-process run
directed:
  package: ./kv/client/core
  run: TestWatchThatCannotCatchUpWaits
edits:
  - package: kv/client/core
    func: watchedPart.next
    old: 'op.Wait = stalledWait'
    new: 'op.Wait = 0'
