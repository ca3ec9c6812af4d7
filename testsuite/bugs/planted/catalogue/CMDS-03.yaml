# A transaction that depends on a watched key commits after the key is gone, where EXEC must return
# null.
id: CMDS-03
title: EXEC succeeds although a watched key has expired or was deleted
origin: external
source: "redis/redis#7918"
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/redis
    func: transaction.runTxn
    old: 'if err := tx.Require(it); err != nil {'
    new: 'if value, err := tx.Get(it.Key); err != nil { return err } else if value == nil { continue }; if err := tx.Require(it); err != nil {'
