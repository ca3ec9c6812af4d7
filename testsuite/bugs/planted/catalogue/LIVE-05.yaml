id: LIVE-05
title: the same candidate is not granted its vote again after the response was lost
origin: external
source: "ktoso/akka-raft#29; vesoft-inc/nebula#2419"
quick: true
oracles: [rules/vote-refused]
specification:
  class: not-safety
edits:
  - package: raft
    func: Raft.mayVote
    old: 'free := term > r.term || r.vote == candidate || (r.vote == 0 && r.leader == 0)'
    new: 'free := term > r.term || (r.vote == 0 && r.leader == 0)'
