id: MEMB-11b
title: an initial member whose log is lost counts as the target replica
origin: external
source: "databendlabs/openraft PR#2002; RedisLabs/redisraft#2"
oracles: [rules/target-ignored]
sharded: true
specification:
  class: not-safety
edits:
  - package: kv/replica
    func: TargetNode.hosts
    old: 'return m.Store == x.Store || m.Store == 0 && !x.Replaced'
    new: 'return m.Store == x.Store || m.Store == 0'
