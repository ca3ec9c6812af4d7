id: SHARD-06
title: a request to destroy a replica names only its group, so that a late one destroys the next replica
origin: external
source: "tikv/tikv#6460"
sharded: true
quick: true
oracles: [placement/member-destroyed, liveness]
specification:
  class: other-layer
edits:
  - package: kv/node
    func: agent.applyResponse
    old: |
      if known := a.node.groups.get(raft.GroupID(g.Group)); known != nil {
      	a.node.destroy(known, raft.ReplicaID(g.Replica))
    new: |
      if known := a.node.groups.get(raft.GroupID(g.Group)); known != nil && known.replica != nil {
      	a.node.destroy(known, known.replica.ID())
