# A renewal that arrives before the sweep has finished succeeds. A revoked lease lives on, or its
# holder is told that it is alive although some of its keys are gone.
id: TTL-09
title: a renewal revives a revoked or expired lease whose keys are still being deleted
origin: external
source: "etcd-io/etcd#21389"
oracles: [model]
edits:
  - package: kv/machine
    func: leaseTable.allows
    old: 'default: return alive'
    new: 'default: return alive || exists && op.Kind == kvop.RenewLease'
