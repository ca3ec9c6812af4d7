id: REALM-03
title: a login as root of one keyspace is valid in another
origin: own
source: Holdfast, as a violation of ACCESS-8
directed:
  package: ./kv/server
  run: TestUsersOfAKeyspaceOpenNothingElse
edits:
  - package: kv/auth
    func: Realm.loginToken
    old: 'r.keyspace, u.Role,'
    new: '"", "",'
