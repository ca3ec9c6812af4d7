id: PERM-12
title: a revoked operator changes the cluster through a node that has missed the revocation
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestRestartedNodeDoesNotUseItsOldUsers
edits:
  - package: kv/auth
    func: Call.Reconfirm
    old: 'c.operates && c.currency < Confirmed'
    new: 'false'
