id: REALM-01
title: the token of a keyspace's user is accepted at other ports
origin: own
source: Holdfast, as a violation of ACCESS-8
directed:
  package: ./kv/server
  run: TestUsersOfAKeyspaceOpenNothingElse
edits:
  - package: kv/auth
    func: Guard.checkToken
    old: 'u != nil && users.KeyspaceOf(u.Role) == ""'
    new: 'u != nil'
