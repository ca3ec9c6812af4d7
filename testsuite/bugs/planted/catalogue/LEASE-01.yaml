id: LEASE-01
title: a read lease starts at the time of the response instead of the request
origin: external
source: "rule described in apache/ratis PR#898/#928 and Raft thesis 6.4.1"
quick: true
oracles: [leadership, read-index, linearizability]
specification:
  class: outside
  reason: The specification has no time, so it notices an invalid lease only if a read uses it after the next election.
edits:
  - package: raft
    func: Raft.LeaseEnd
    old: 'return start.at + r.cfg.leaseLength()'
    new: |
      for i := range r.peers {
      	start.at = max(start.at, r.peers[i].lastContact)
      }
      return start.at + r.cfg.leaseLength()
