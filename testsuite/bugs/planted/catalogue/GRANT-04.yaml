# After `access token --only` or a new password, streams and Redis connections that authenticated
# with the old secret keep their access. Only new connections are rejected.
id: GRANT-04
title: a replaced token or password keeps working on open connections
origin: external
source: "etcd-io/etcd#5719"
testbed: in-process
oracles: [permissions]
edits:
  - package: kv/auth
    func: Guard.permit
    old: '!u.HasSecret(who.secretHash)'
    new: 'u == nil'
