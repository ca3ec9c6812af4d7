id: COST-19
title: a JSON response is converted as a whole, which takes several times its memory
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/etcd
  run: TestEncodedRangesAreWrittenInPieces
edits:
  - package: kv/etcd
    func: jsonWriter.flushIfFull
    old: 'w.out != nil &&'
    new: 'false &&'
