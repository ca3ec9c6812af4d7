id: QUIE-01
title: a leader quiesces although a follower lacks entries
origin: own
source: no system in particular
sharded: true
oracles: [core-invariant/RAFT-17, liveness]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.idle
    old: '|| p.progress.Match() != r.log.last ||'
    new: '||'
