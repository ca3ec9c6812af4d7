id: VIEW-03
title: a leader takes its view for a cluster snapshot before all entries of its log are applied
origin: own
source: "the write barrier of kv/replica: entries appended before writes were paused may be committed later"
oracles: [snapshot]
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: Barrier.takeView
    old: 'b.view == nil || index < b.lastIndex ||'
    new: 'b.view == nil ||'
