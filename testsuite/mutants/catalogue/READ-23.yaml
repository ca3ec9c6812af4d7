id: READ-23
title: a node confirms reads for a replica that it has lost or destroyed
source: "package node, NODE-24"
directed:
  package: ./kv/node
  run: TestRoundsAreConfirmedByReplicasWithoutANewerTerm
edits:
  - file: kv/node/confirm.go
    old: |2
      			return true
    new: |2
      			return false
