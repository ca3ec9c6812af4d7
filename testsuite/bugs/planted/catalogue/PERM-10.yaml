id: PERM-10
title: a watch of the service Store delivers under an unconfirmed list of users
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestReturningNodeDoesNotUseItsOldUsers
edits:
  - package: kv/service
    func: Service.Watch
    old: 'AuthorizeConfirmed(watching, mayRead)'
    new: 'Authorize(mayRead)'
