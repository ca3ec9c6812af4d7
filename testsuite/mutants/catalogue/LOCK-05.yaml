id: LOCK-05
title: the queue is in the order of its keys instead of their versions
origin: own
source: "recipes that sort by name"
quick: true
oracles: [locks]
edits:
  - package: kv/client/core
    func: Lock.read
    old: 'if p.Version < l.token && p.Version > l.before.Version {'
    new: 'if bytes.Compare(p.Key, l.key) < 0 && bytes.Compare(p.Key, l.before.Key) > 0 {'
