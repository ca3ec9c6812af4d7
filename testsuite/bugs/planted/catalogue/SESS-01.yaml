id: SESS-01
title: sessions and their results are not part of a snapshot
origin: external
source: "MIT 6.824 student guide (must be part of the state machine); rabbitmq/ra#145"
quick: true
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: covered
  rule: Apply/deterministic
edits:
  - package: kv/machine
    func: Export.scan
    old: 'e.keyBuf[0] &^= imageBit'
    new: |
      e.keyBuf[0] &^= imageBit
      if e.keyBuf[0] == kindSession || e.keyBuf[0] == kindSaved {
      	return true
      }
