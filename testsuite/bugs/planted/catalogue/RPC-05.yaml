# A node that is started with --join and --zone has no zone in the table. Replicas are not spread
# over the zones, so the loss of one zone can take a partition's majority.
id: RPC-05
title: the zone of a node that joins does not reach the placement driver
origin: external
source: "etcd-io/etcd#16399 (a setting that one path of the configuration ignores)"
testbed: in-process
oracles: [settings/zone]
edits:
  - package: kv/server
    func: Config.shard
    old: 'if c.DeadAfter > 0 {'
    new: 'if c.Join { nc.Sharding.Zone = "" }; if c.DeadAfter > 0 {'
