id: LOCK-04
title: the key of a client that holds the lock for a long time is treated as abandoned
origin: own
source: "CORE-24; recipes that remove old keys after a time"
oracles: [locks]
edits:
  - package: kv/client/core
    func: Lock.succeeded
    old: 'case !l.abandoned && r.ConditionFailed:'
    new: 'case !l.abandoned:'
