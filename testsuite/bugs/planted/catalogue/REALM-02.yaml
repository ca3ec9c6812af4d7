id: REALM-02
title: the token of a login outlives its password
origin: own
source: Holdfast, as a violation of ACCESS-8
directed:
  package: ./kv/server
  run: TestUsersOfAKeyspaceOpenNothingElse
edits:
  - package: kv/auth
    func: Realm.loginToken
    old: 'u.Role, u.Name, u.Password'
    new: 'u.Role, u.Name, ""'
