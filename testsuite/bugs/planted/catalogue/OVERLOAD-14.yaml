id: OVERLOAD-14
title: any number of long ranges of keyspaces share one apply job
origin: own
source: "package node, NODE-39"
oracles: [liveness/load]
load: true
seeds: 70
specification:
  class: not-safety
edits:
  - package: kv/node/front
    func: keyspaceRead.Read
    old: 'r.ranges != nil'
    new: 'false'
  - package: kv/node/front
    func: keyspaceRead.Read
    old: 'examinedBytes*r.answer.Examined'
    new: '0'
  - package: kv/node/front
    func: Front.readKeyspace
    old: 'b.admitRead(q)'
    new: 'true'
