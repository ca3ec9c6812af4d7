id: SHARD-12
title: a replica begins before the log knows, durably, that it does
origin: external
source: "cockroachdb/cockroach PR#20939"
sharded: true
quick: true
oracles: [recovery, durability]
specification:
  class: covered
  reason: The replica's later writes follow its first record, so it still acknowledges only what is durable.
edits:
  - package: kv/node
    func: Node.begin
    old: |
      n.commit.onDurable(func() {
      	g.beginning = 0
      	if err := n.open(g, id, restored); err != nil {
      		n.Fail(fmt.Errorf("starting replica %d of partition %d: %w", id, g.id, err))
      	}
      })
    new: |
      g.beginning = 0
      n.commit.onDurable(func() {})
      if err := n.open(g, id, restored); err != nil {
      	n.Fail(fmt.Errorf("starting replica %d of partition %d: %w", id, g.id, err))
      }
