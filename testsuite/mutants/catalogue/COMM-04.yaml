id: COMM-04
title: the search for the commit index stops at an entry of an older term
source: "zhebrak/raftos PR#30 (SandTable RaftOS#4)"
oracles: [liveness]
edits:
  - file: raft/commit.go
    old: |2
      	if term, _ := r.log.termAt(index); term != r.term {
    new: |2
      	if term, _ := r.log.termAt(r.commit + 1); term != r.term {
