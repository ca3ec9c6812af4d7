# A Redis client that queued commands before its grant for their prefix was revoked still reads and
# writes those keys with EXEC.
id: GRANT-02
title: EXEC does not check the permissions for the keys of its commands again
origin: external
source: "redis/redis#15673"
testbed: in-process
oracles: [permissions]
edits:
  - package: kv/redis
    func: conn.exec
    old: 'c.authorize(t.checkPermissions)'
    new: 'c.authorize((&transaction{watched: t.watched}).checkPermissions)'
