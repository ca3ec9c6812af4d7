# Transactions keep writing to a full node, unless it has a replica of their coordinator partition.
id: SPACE-05
title: the disks of the participants of a transaction are not checked
origin: own
source: no system in particular
testbed: in-process
oracles: [liveness/full-disks]
plan: PORT-09
specification:
  class: other-layer
edits:
  - package: kv/node/front
    func: spaceCheck.blocker
    old: 'c.SpaceBlocker(p.Group, growth)'
    new: 'c.SpaceBlocker(c.replica.Group(), growth)'
