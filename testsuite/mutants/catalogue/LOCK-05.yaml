id: LOCK-05
title: the queue is ordered by key instead of by version
origin: own
source: "recipes that sort by name"
quick: true
oracles: [locks]
edits:
  - package: kv/client/core
    func: Lock.read
    old: 'if p.Version < l.token && p.Version > l.previous.Version {'
    new: 'if bytes.Compare(p.Key, l.key) < 0 && bytes.Compare(p.Key, l.previous.Key) > 0 {'
