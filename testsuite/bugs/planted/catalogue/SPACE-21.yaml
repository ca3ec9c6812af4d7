id: SPACE-21
title: a full node rejects no append, so its leader never offers a Raft snapshot
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestAFullFollowerIsOfferedASnapshot
specification:
  class: not-safety
edits:
  - package: kv/node
    func: Node.admitAppend
    old: 'return isRejected'
    new: 'return isRejected && false'
