id: REALM-04
title: imported keys are open to the cluster's users until the first grant
origin: own
source: Holdfast, as a violation of ACCESS-8
directed:
  package: ./kv/server
  run: TestUsersOfAKeyspaceOpenNothingElse
edits:
  - package: kv/auth
    func: Guard.permit
    old: 'who.realm.RequiresUsers()'
    new: 'false'
