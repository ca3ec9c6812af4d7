id: QUIE-03
title: a leader keeps its lease while it is quiescent
source: a class of its own; see the catalogue
sharded: true
oracles: [core-invariant/RAFT-18]
edits:
  - file: raft/quiesce.go
    old: |2
      	r.leading.starts = roundStarts{}
    new: ""
