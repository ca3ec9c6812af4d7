id: LOCK-06
title: clients rely on their leases for the whole TTL, though their clocks may be slow
origin: own
source: "Holdfast: a slow clock of the holder, and a fast one of a leader"
quick: true
oracles: [locks]
edits:
  - package: kv/client/core
    func: NewLease
    old: 'return &Lease{spec: spec, term: term}'
    new: 'return &Lease{spec: spec, term: max(term, spec.TTL)}'
