id: SNAP-04
title: the leader sends an append instead of a snapshot when the follower needs just the last compacted entry
origin: external
source: "willemt/raft PR#118.2 (SandTable, 22 min of model checking)"
oracles: [rules/snapshot-withheld]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.sendAppend
    old: 'if _, ok := r.log.termAt(next - 1); !ok {'
    new: 'if _, ok := r.log.termAt(next - 1); !ok && next < r.log.snapIndex {'
