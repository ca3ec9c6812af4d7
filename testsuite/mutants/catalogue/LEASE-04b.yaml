id: LEASE-04b
title: a candidate uses the permission of a transfer in later elections
origin: external
source: "tikv/raft-rs#234; etcd-io/raft#99"
directed:
  package: ./raft
  run: TestTargetCampaignsAtOnce
specification:
  class: outside
  reason: Read leases depend on clocks, and the specification has no time.
edits:
  - package: raft
    func: Raft.becomeCandidate
    old: 'r.election.transfer = false'
    new: ''
