id: LEASE-09
title: a new leader grants reads under its read lease before it has committed an entry of its own term
origin: external
source: "sofastack/sofa-jraft PR#26/#34"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, linearizability, read-index, "crash/replica: read grants went back"]
specification:
  class: outside
  rule: GrantLeaseRead/current-term
edits:
  - package: raft
    func: Raft.startReads
    old: 'len(s.remote)+len(s.confirmingRemote) == 0 || !r.committedInTerm() {'
    new: 'len(s.remote)+len(s.confirmingRemote) == 0 || (!r.committedInTerm() && !r.holdsLease()) {'
