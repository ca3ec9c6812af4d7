id: TXN-21
title: an absent key counts as unchanged, although it was written and deleted between two reads
origin: own
source: "package core, CORE-26"
sharded: true
oracles: [model]
seeds: 4000
specification:
  class: outside
  reason: The specification does not include the client's retries and its validation of reads.
edits:
  - package: kv/client/core
    func: split.unchanged
    old: 'if !now.Found && (s.lastDelete[n] == 0 || s.lastDelete[n] > before.Index) {'
    new: 'if !now.Found && s.lastDelete[n] == 0 {'
