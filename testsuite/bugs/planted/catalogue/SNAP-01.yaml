id: SNAP-01
title: a snapshot's position is one ahead of its data
origin: external
source: "PsiACE/riteraft#22 (#8, analysis by a TiKV engineer); lni/dragonboat 7d5dc73"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, linearizability, read-index, liveness]
specification:
  class: covered
  rule: Apply/deterministic
edits:
  - package: kv/machine
    func: Export.Position
    old: 'return e.meta.index, e.meta.term, e.meta.hash'
    new: 'return e.meta.index + 1, e.meta.term, e.meta.hash'
  - package: kv/machine
    func: Stage.checkPair
    old: 'if (StageID{at.index, at.term, at.hash}) != s.progress.id {'
    new: 'if at.index == 0 {'
  - package: kv/machine
    func: Machine.loadStaged
    old: 'if at := next.store.meta; (StageID{at.index, at.term, at.hash}) != s.progress.id {'
    new: |
      next.store.meta.index = mark.Index
      if at := next.store.meta; at.index == 0 {
