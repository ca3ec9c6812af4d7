id: PERM-03
title: an answer with a newer list of users confirms the old list
origin: own
source: "Holdfast e9417378"
specification:
  class: other-layer
directed:
  package: ./kv/server
  run: TestRestartedNodeDoesNotUseItsOldUsers
edits:
  - package: kv/node/control
    func: Confirmer.handle
    old: 'm.Version > c.dir.table.UsersVersion'
    new: 'false'
