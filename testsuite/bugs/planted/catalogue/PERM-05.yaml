id: PERM-05
title: a node that has caught up serves stale reads under its old list of users
origin: own
source: "Holdfast e9417378"
specification:
  class: other-layer
directed:
  package: ./kv/server
  run: TestReturningNodeDoesNotUseItsOldUsers
edits:
  - package: kv/node/control
    func: Confirmer.NoteReplicas
    old: 'c.current.Frozen = false'
    new: ''
