id: HF-12
title: a founder that lost its log and rejoined without replicas is a founder again after the next restart
source: Holdfast, seed 701596 with partitions of a hunt by the portfolio
directed:
  package: ./kv/datadir
  run: TestSetAsideUntilRejoined
edits:
  - file: kv/datadir/start.go
    old: " && data.Node.Remembers() {"
    new: " {"
  - file: kv/datadir/setaside.go
    old: |2
      	id.Founders = nil
    new: ""
