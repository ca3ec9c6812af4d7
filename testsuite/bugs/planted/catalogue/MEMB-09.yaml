id: MEMB-09
title: a leader that is removed steps down before its removal is committed
origin: external
source: "canonical/raft 7b500ab; databendlabs/openraft 0023cff1; microsoft/CCF#5919/#5973"
quick: true
oracles: [rules/needless-step-down]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.appendConfig
    old: 'r.maybeCommit()'
    new: |
      if !r.config.Contains(uint64(r.id)) {
      	r.becomeFollower(r.term)
      	return e.Index
      }
      r.maybeCommit()
