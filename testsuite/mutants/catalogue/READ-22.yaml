id: READ-22
title: an answer also confirms the groups that it leaves out
source: "package node, NODE-24"
sharded: true
seeds: 3000
oracles: [read-index, linearizability, serializability, snapshot, locks, counters]
edits:
  - file: kv/node/confirm.go
    old: |2
      		p.silentFrom = env.Never
    new: |2
      		p.silentFrom = env.Never
      		for _, g := range c.node.groups.all {
      			about = append(about, roundQuestion{g.id, 0, g.confirming})
      		}
