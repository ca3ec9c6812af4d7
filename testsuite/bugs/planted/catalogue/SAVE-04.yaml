id: SAVE-04
title: a snapshot file can have a branch with one child, on which etcd panics when it compacts
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/etcd/snapfile
  run: TestBoltCanChangeWrittenFiles
edits:
  - package: kv/etcd/snapfile
    func: treeWriter.addChild
    old: 'branchChildren+2'
    new: 'branchChildren+1'
