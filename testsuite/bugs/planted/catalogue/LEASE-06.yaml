id: LEASE-06
title: any single response renews the read lease, instead of responses from a quorum of voters
origin: external
source: bootjp/elastickv 9adc6b46, 50d3aa45, 2b86cdc5
quick: true
oracles: [leadership, read-index, linearizability]
specification:
  class: outside
  reason: The specification has no time, so it notices an invalid lease only if a read uses it after the next election.
edits:
  - package: raft
    func: Raft.LeaseEnd
    old: 'start, ok := r.leading.starts.find(r.config.CommittedIndex(r.roundOf))'
    new: |
      var newest uint64
      for i := range r.peers {
      	newest = max(newest, r.peers[i].round)
      }
      start, ok := r.leading.starts.find(newest)
