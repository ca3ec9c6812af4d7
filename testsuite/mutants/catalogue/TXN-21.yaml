id: TXN-21
title: an absent key counts as unchanged, though it was written and erased between two reads
origin: own
source: "package core, CORE-26"
directed:
  package: ./kv/client/core
  run: TestBatchOfGetsEndsWhenNothingChanged
edits:
  - package: kv/client/core
    func: split.unchanged
    old: 'if !now.Found && (s.erased[n] == 0 || s.erased[n] > before.Index) {'
    new: 'if !now.Found && s.erased[n] == 0 {'
