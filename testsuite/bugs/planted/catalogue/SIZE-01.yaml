id: SIZE-01
title: an apply job is bounded by its entries, not by their results
origin: own
source: "Holdfast ec1f492; REP-22"
oracles: [memory/apply-results]
edits:
  - package: kv/machine
    func: Machine.ApplyUpTo
    old: 'm.store.produced >= maxBytes {'
    new: 'm.store.produced < 0 && maxBytes > 0 {'
