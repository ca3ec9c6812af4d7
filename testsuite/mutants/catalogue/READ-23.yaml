id: READ-23
title: a node confirms reads for a replica that it has lost or destroyed
origin: own
source: "package node, NODE-24"
sharded: true
directed:
  package: ./kv/node
  run: TestRoundsAreConfirmedByReplicasWithoutANewerTerm
specification:
  class: covered
  rule: ConfirmLeader/no-newer-term
edits:
  - package: kv/node
    func: readRounds.deliverQuestion
    old: 'return true'
    new: 'return false'
