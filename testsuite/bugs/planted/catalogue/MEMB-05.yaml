id: MEMB-05
title: a truncation rolls back only one configuration
origin: external
source: "scylladb/scylladb PR#30936; camunda/camunda#57393; rabbitmq/ra 82e5ca2f"
directed:
  package: ./raft
  run: TestTruncationRollsBackConfigurations
specification:
  class: covered
  reason: A truncation never removes two configurations, because the second is appended only after the first is committed.
edits:
  - package: raft
    func: Raft.popConfigs
    old: |
      for n > 1 && r.configs[n-1].index >= index {
      	n--
      }
    new: |
      if n > 1 && r.configs[n-1].index >= index {
      	n--
      }
