id: READ-23
title: a node confirms a leadership check for a replica that it has lost or destroyed
origin: own
source: "package node, NODE-24"
oracles: [rules/confirms-without-replica]
quick: true
sharded: true
specification:
  class: covered
  rule: ConfirmLeader/no-newer-term
edits:
  - package: kv/node
    func: leaderChecks.receiveChecks
    old: 'return true'
    new: 'return false'
