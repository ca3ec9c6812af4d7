id: LIVE-04
title: the sender of a Raft snapshot keeps its offset although the receiver lost its data
origin: external
source: "logcabin b883ea1 (#174); eBay/NuRaft 6ae69b0 (#657); willemt/raft PR#118.3"
oracles: [rules/snapshot-gap]
edits:
  - package: kv/transfer
    func: Sender.jump
    old: |
      s.base = to.clone()
      s.read = s.base
      s.readDone = false
    new: |
      s.base = Position{Next: max(s.base.Next, to.Next), After: s.base.After}
      if !s.known {
      	s.base = to.clone()
      	s.read = s.base
      	s.readDone = false
      }
