# A key that changes after its page of the state was read, but before the last page, keeps its old
# value in the watcher without an event.
id: WATCH-16
title: a watch that reads its state in pages follows changes only from the last page on
origin: external
source: "cilium/cilium#34091"
oracles: [watch, model]
edits:
  - package: kv/client/core
    func: watchedPart.follow
    old: 'p.covered[i].index'
    new: 'p.covered[len(p.covered)-1].index'
