id: SNAP-10
title: a snapshot replaces newer configurations that follow it in the log
origin: external
source: "eBay/NuRaft f9c7462 / #566; databendlabs/openraft 01e813a5"
directed:
  package: ./raft
  run: TestRestoreKeepsTheLogBehindTheMark
specification:
  class: covered
  rule: State/configuration
  test: {package: ./raft/rafttest, run: TestGoldenScripts/corner_cases/snapshot_keeps_a_newer_configuration}
edits:
  - package: raft
    func: Raft.Restore
    old: 'r.rebaseConfigs(m.Index, base)'
    new: 'r.configs = append(r.configs[:0], base)'
