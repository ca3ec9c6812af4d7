id: SPACE-14
title: a full node takes no Raft snapshot, so deletions never reach it
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestAFullNodeCatchesUpAfterDeletions
edits:
  - package: kv/health
    func: Space.AdmitChunk
    old: 'floor = s.reserve / 4'
    new: 'return false'
