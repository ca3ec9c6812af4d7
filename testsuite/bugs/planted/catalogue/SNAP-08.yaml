id: SNAP-08
title: a snapshot carries the configuration of the log's start, not the one at its index
origin: external
source: "matrixorigin/matrixone PR#23281 (dragonboat: latest change not in snapshot)"
quick: true
oracles: [rules/mark]
specification:
  class: covered
  rule: State/configuration
  test: {package: ./raft/rafttest, run: TestGoldenScripts/corner_cases/snapshot_after_a_membership_change}
edits:
  - package: raft
    func: Raft.MarkAt
    old: 'data := r.configAt(index).data'
    new: 'data := r.configs[0].data'
