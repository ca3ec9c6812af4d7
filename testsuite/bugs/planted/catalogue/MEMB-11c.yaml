id: MEMB-11c
title: a replica counts as present if its node is a member, although its log is lost
origin: external
source: "databendlabs/openraft PR#2002; RedisLabs/redisraft#2"
sharded: true
oracles: [liveness]
specification:
  class: not-safety
edits:
  - package: kv/replica
    func: Target.plan
    old: 'if ok && x.hosts(&m) {'
    new: 'if ok {'
