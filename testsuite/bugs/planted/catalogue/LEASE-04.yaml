id: LEASE-04
title: the read lease is restored after an aborted transfer, although TimeoutNow may still arrive
origin: external
source: "tikv/raft-rs#234; etcd-io/raft#99"
oracles: [core-invariant, election-safety, leadership, leader-append-only, log-matching, leader-completeness, state-hash, durability, recovery, monotone-progress, configuration, read-index, linearizability]
specification:
  class: outside
  reason: The specification has no time, so it notices an invalid lease only if a read uses it after the next election.
edits:
  - package: raft
    func: Raft.endTransfer
    old: 'r.leading.transfer = transfer{} }'
    new: 'r.leading.transfer, r.leading.sentTimeoutNow = transfer{}, false }'
