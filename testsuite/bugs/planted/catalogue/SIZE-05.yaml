# Scans, snapshots and backups silently omit the rest of a partition once a page reaches its size
# limit before its limit on keys.
id: SIZE-05
title: a page that ends at the size limit is reported as the last page
origin: external
source: "tsuna/gohbase#224"
oracles: [snapshot, model]
edits:
  - package: kv/machine
    func: readPage
    old: 'more = true'
    new: 'more = len(pairs) >= p.Limit'
