id: COMM-04
title: the search for the commit index stops at an entry of an older term
origin: external
source: "zhebrak/raftos PR#30 (SandTable RaftOS#4)"
quick: true
oracles: [liveness]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.maybeCommit
    old: 'if term, _ := r.log.termAt(index); term != r.term {'
    new: 'if term, _ := r.log.termAt(r.commit + 1); term != r.term {'
