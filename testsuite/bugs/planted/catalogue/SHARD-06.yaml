id: SHARD-06
title: a request to destroy a replica names only its group, so that a late one destroys the next replica
origin: external
source: "tikv/tikv#6460"
sharded: true
oracles: [placement/member-destroyed, liveness]
specification:
  class: other-layer
edits:
  - package: kv/node/control
    func: Agent.receiveResponse
    old: 'a.lifecycle.Destroy(raft.GroupID(g.Group), raft.ReplicaID(g.Replica))'
    new: |
      if r := a.replicas.Replica(raft.GroupID(g.Group)); r != nil {
      	a.lifecycle.Destroy(r.Group(), r.ID())
      }
