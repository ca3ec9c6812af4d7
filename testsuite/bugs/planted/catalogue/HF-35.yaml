id: HF-35
title: a Redis connection stays in MULTI when its EXEC is rejected, for example by a stopping node
origin: own
source: Holdfast, found by an in-process run
directed:
  package: ./kv/redis
  run: TestARejectedExecEndsTheTransaction
edits:
  - package: kv/redis
    func: conn.rejected
    old: 'if find(name) == commands["exec"] {'
    new: 'if find(name) == commands["exec"] && !c.txn.open {'
