id: LOCK-05
title: the queue is ordered by key instead of by version
origin: own
source: "recipes that sort by name"
quick: true
oracles: [locks]
edits:
  - package: kv/client/core
    func: placeRead.add
    old: 'case pair.Version < p.token:'
    new: 'case bytes.Compare(pair.Key, p.query.Key) < 0:'
