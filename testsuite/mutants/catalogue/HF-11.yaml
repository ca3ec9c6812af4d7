id: HF-11
title: the table is not synced, although it has new nodes
origin: own
source: Holdfast, seed 5421 with partitions
directed:
  package: ./kv/node
  run: TestTheTableSurvivesARestart
specification:
  class: other-layer
edits:
  - package: kv/node
    func: agent.adopt
    old: 'a.store.save(a.encoded, !same || !sameUsers)'
    new: |
      _ = same
      a.store.save(a.encoded, false)
