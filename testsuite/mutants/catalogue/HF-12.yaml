id: HF-12
title: a founder that lost its log and rejoined without replicas is a founder again after the next restart
origin: own
source: Holdfast, seed 701596 with partitions of a hunt by the portfolio
directed:
  package: ./kv/datadir
  run: TestSetAsideUntilRejoined
edits:
  - package: kv/datadir
    func: Dir.startNode
    old: '&& data.Node.Remembers() {'
    new: '{'
  - package: kv/datadir
    func: Dir.resume
    old: 'id.Founders = nil'
    new: ''
