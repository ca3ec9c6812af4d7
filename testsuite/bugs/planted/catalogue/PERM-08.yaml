id: PERM-08
title: Redis clients write under an unconfirmed list of users
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestRestartedNodeDoesNotUseItsOldUsers
edits:
  - package: kv/redis
    func: conn.authorize
    old: 'auth.Confirmed'
    new: 'auth.Unconfirmed'
