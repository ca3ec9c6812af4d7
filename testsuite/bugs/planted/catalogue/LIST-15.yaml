id: LIST-15
title: a list reserves its range for at most a second, however slow the links are
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/client/core
  run: TestListReservesForTwoRoundsOnSlowLinks
specification:
  class: not-safety
edits:
  - package: kv/client/core
    func: lister.answered
    old: 'run.holds.observe(now.Sub(sent))'
    new: ''
