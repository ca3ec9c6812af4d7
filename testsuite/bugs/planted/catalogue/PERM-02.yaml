id: PERM-02
title: a confirmation of the users counts from the arrival of its answer
origin: own
source: "Holdfast e9417378"
specification:
  class: other-layer
directed:
  package: ./kv/server
  run: TestReturningNodeDoesNotUseItsOldUsers
edits:
  - package: kv/node/control
    func: Confirmer.handle
    old: 'c.confirm(m.Asked)'
    new: 'c.confirm(c.host.Now())'
