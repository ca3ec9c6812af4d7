id: VIEW-01
title: a leader resumes writes as soon as it has taken its view for a cluster snapshot
origin: own
source: "the write barrier of kv/replica: writes must wait until all partitions have taken their views"
sharded: true
oracles: [snapshot/no-moment]
specification:
  class: other-layer
edits:
  - package: kv/replica
    func: Barrier.pausesWrites
    old: |
      if now < b.until && b.leadsIn(b.term) {
      	return true
    new: |
      if now < b.until && b.leadsIn(b.term) {
      	return b.view != nil
