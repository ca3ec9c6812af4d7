id: SPACE-07
title: after many small deletions, a few large ones do not return their space
origin: own
source: Holdfast, which sampled one deletion in 128 until it next reclaimed space
directed:
  package: ./kv/storage
  run: TestSmallDeletionsDoNotHideLargeOnes
edits:
  - package: kv/storage
    func: Pebble.noteDelete
    old: 'if rand.Uint64N(stride) != 0 {'
    new: 'if rand.Uint64N(maxStride) != 0 {'
