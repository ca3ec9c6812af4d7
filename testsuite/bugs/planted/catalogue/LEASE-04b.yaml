id: LEASE-04b
title: a candidate uses the permission of a transfer in later elections
origin: external
source: "tikv/raft-rs#234; etcd-io/raft#99"
quick: true
oracles: [rules/transfer-flag]
specification:
  class: outside
  reason: The specification has no time, so it notices an invalid lease only if a read uses it after the next election.
edits:
  - package: raft
    func: Raft.becomeCandidate
    old: 'r.election.transfer = false'
    new: ''
