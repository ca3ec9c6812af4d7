id: RESTORE-03
title: a restore request without a response counts as executed
origin: own
source: "CORE-21: a restore ends in a partition after all its pairs were written there"
quick: true
oracles: [linearizability, restore, crash]
edits:
  - package: kv/client/core
    func: RestoreRequest.Answered
    old: 'return false, 0, "no response"'
    new: 'return true, 0, ""'
