id: HF-12
title: an initial member that lost its log and rejoined without replicas bootstraps again after its next restart
origin: own
source: Holdfast, found by the simulation of a sharded cluster
oracles: [rules/may-bootstrap-again]
plan: DISK-04
edits:
  - package: kv/datadir
    func: Dir.startNode
    old: '&& data.Node.Remembers() {'
    new: '{'
  - package: kv/datadir
    func: Dir.resume
    old: 'id.InitialMembers = nil'
    new: ''
