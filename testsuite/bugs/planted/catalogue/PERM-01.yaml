id: PERM-01
title: a node authorizes with the list of users that it had before a restart
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestRestartedNodeDoesNotUseItsOldUsers
edits:
  - package: kv/server
    func: Server.newGate
    old: 's.node.OnConfirmation(s.setConfirmed)'
    new: ''
