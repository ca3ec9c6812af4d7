id: LIST-16
title: a transaction whose list has needed a reservation commits without one
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/client/core
  run: TestListReservesForTwoRoundsOnSlowLinks
specification:
  class: not-safety
edits:
  - package: kv/client/core
    func: listRun.result
    old: 'r.contended = run.reservation != nil'
    new: ''
