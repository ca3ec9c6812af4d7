id: WATCH-12
title: the followers of a quiescent leader look unreachable while a client watches
origin: own
source: Holdfast
quick: true
sharded: true
oracles: [rules/silence-while-quiescent]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.Status
    old: 'SinceHeard: r.sinceHeard(p),'
    new: 'SinceHeard: r.now - p.lastContact,'
