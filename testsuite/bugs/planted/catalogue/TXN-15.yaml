id: TXN-15
title: reads of several partitions are not read a second time
origin: external
source: "VoltDB 6.3"
sharded: true
oracles: [serializability]
specification:
  class: outside
  reason: The specification does not include the client's retries and its validation of reads.
edits:
  - package: kv/client/core
    func: split.unchanged
    old: |
      if s.previous == nil {
      	return false
      }
    new: |
      if s.previous == nil {
      	return true
      }
