# A watch that lags by more than one read of the log, and whose keys did not change in the first
# part, misses the changes in the rest.
id: WATCH-15
title: a lagging watch without a match advances past entries that were not read
origin: external
source: "etcd-io/etcd#15237"
oracles: [watch, model]
specification:
  class: other-layer
edits:
  - package: kv/watch
    func: catchUpJob.Done
    old: 'max(w.After, j.last)'
    new: 'max(w.After, j.hi)'
