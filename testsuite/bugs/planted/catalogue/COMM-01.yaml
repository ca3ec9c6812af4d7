id: COMM-01
title: entries of earlier terms are committed by counting replicas (Figure 8)
origin: external
source: logcabin#44, PySyncObj#169
quick: true
oracles: [core-invariant, leader-completeness, crash]
specification:
  class: covered
  rule: AdvanceCommitIndex/current-term
edits:
  - package: raft
    func: Raft.maybeCommit
    old: |
      if term, _ := r.log.termAt(index); term != r.term {
      	return
      }
    new: ''
