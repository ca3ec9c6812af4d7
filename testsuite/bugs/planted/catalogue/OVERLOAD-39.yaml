id: OVERLOAD-39
title: a large write of a stuck partition holds up the large writes of all partitions on its node
origin: own
source: "package node, NODE-16"
directed:
  package: ./kv/node
  run: TestStuckPartitionDoesNotBlockLargeWritesOfOthers
specification:
  class: not-safety
edits:
  - package: kv/node/front
    func: largeWrites.restartPatience
    old: 'minPatience'
    new: 'time.Hour'
