id: LEVEL-05
title: a re-elected leader raises the feature level, although another leader has added a node that runs an older version
origin: own
source: Holdfast, testsuite/testdata/kept/level-raised-after-an-older-node-joined.json
directed:
  package: ./kv/replica
  run: TestALostRaiseIsNotRepeatedForNewMembers
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: Levels.propose
    old: '!req.supportedBy(l.raft.Configuration().Members)'
    new: 'false'
