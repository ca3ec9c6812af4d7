id: PERM-06
title: a call that has waited for a confirmation is not checked against the new list
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestRestartedNodeDoesNotUseItsOldUsers
edits:
  - package: kv/service
    func: Execution.authorizeAgain
    old: 'denied != nil'
    new: 'denied != nil && false'
