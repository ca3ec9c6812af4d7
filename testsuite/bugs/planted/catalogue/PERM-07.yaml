id: PERM-07
title: the service KV writes under an unconfirmed list of users
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestRestartedNodeDoesNotUseItsOldUsers
edits:
  - package: kv/auth
    func: Call.AuthorizeRequest
    old: 'c.currency < CurrencyFor(req)'
    new: 'false'
