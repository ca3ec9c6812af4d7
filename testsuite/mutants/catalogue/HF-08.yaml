id: HF-08
title: a node believes its own replica of the metadata group, which was removed long ago
source: Holdfast, seed 133 with partitions
directed:
  package: ./kv/node
  run: TestReportsGoToOthersIfTheKnownLeaderIsSilent
edits:
  - file: kv/node/agent.go
    old: |2-
      leader != 0 && a.driverNode == 0 && a.attempts%2 == 0 {
    new: |2-
      leader != 0 {
