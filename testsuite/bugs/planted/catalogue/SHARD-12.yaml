id: SHARD-12
title: a replica starts before its first record is durable in the log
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
    func: lifecycle.create
    old: |
      l.commit.onDurable(func() {
      	g.starting = 0
      	if err := l.open(g, id, restored); err != nil {
      		l.run.Fail(fmt.Errorf("starting replica %d of partition %d: %w", id, g.id, err))
      	}
      })
    new: |
      g.starting = 0
      l.commit.onDurable(func() {})
      if err := l.open(g, id, restored); err != nil {
      	l.run.Fail(fmt.Errorf("starting replica %d of partition %d: %w", id, g.id, err))
      }
