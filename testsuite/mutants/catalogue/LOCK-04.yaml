id: LOCK-04
title: the place of a client that holds the lock for long is taken for abandoned
origin: own
source: "CORE-24; recipes that remove old keys after a time"
oracles: [locks]
edits:
  - package: kv/client/core
    func: Lock.took
    old: 'case !l.abandoned && r.ConditionFailed:'
    new: 'case !l.abandoned:'
