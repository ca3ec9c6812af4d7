id: LEVEL-05
title: a leader that is elected again raises the feature level, although another leader has added a node with an older program
origin: own
source: Holdfast, testsuite/testdata/kept/level-raised-after-an-older-node-joined.json
directed:
  package: ./kv/replica
  run: TestALostRaiseIsNotRepeatedForNewMembers
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: Replica.proposeLevel
    old: '!r.raise.covers(r.raft.Configuration().Members)'
    new: 'false'
