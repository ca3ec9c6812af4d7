id: HF-11
title: the table is not synced, although it has new nodes
source: Holdfast, seed 5421 with partitions
directed:
  package: ./kv/node
  run: TestTheTableSurvivesARestart
edits:
  - file: kv/node/agent.go
    old: |2
      	a.store.save(a.encoded, !same || !sameUsers)
    new: |2
      	_ = same
      	a.store.save(a.encoded, false)
