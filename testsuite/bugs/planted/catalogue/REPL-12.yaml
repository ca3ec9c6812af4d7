id: REPL-12
title: probing that paused is never resumed after its message was lost
origin: external
source: etcd-io/raft 1ee3589
quick: true
oracles: [liveness]
specification:
  class: not-safety
edits:
  - package: raft/progress
    func: Progress.Resume
    old: 'p.paused = false }'
    new: '}'
