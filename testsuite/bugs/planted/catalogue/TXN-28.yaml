# A transaction that is guarded by a lock key or a key with a TTL commits after others have seen
# that key disappear, so a former holder writes after the next holder has started.
id: TXN-28
title: a key expires although a prepared transaction has read it
origin: external
source: "redis/redis#9068"
sharded: true
oracles: [model]
specification:
  class: covered
  rule: WriteKey/not-locked
edits:
  - package: kv/machine
    func: expiryTable.sweepRange
    old: 't.locks.isLocked(key)'
    new: 't.locks.isWritten(key)'
