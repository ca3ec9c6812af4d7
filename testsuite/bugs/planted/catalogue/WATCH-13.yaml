# A watch that lags while the history exceeds its bound gets no reset. It misses the deletions of
# expired keys, and receives writes whose condition failed.
id: WATCH-13
title: a trimmed history still claims to know the entries that it has dropped
origin: external
source: "etcd-io/etcd#19179 (events at the boundary of a compaction)"
oracles: [watch, model]
specification:
  class: other-layer
edits:
  - package: kv/watch
    func: history.add
    old: 'old[len(old)-1].Index + 1'
    new: 'old[0].Index + 1'
