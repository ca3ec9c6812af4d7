id: OVERLOAD-23
title: each renewal of an ended lease starts a cleanup of all partitions
origin: own
source: "Holdfast c365d486"
testbed: in-process
oracles: [liveness]
edits:
  - package: kv/service
    func: Execution.ended
    old: '!running'
    new: '!running || true'
