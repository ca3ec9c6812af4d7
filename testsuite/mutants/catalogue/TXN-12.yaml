id: TXN-12
title: a late promise is finished because its transaction was committed, with another one
source: "tikv#7364, #16620"
sharded: true
seeds: 10000
oracles: [serializability]
edits:
  - file: kv/machine/txn.go
    old: "\tif at, done := s.find(c.Seq); !done { // also if the window is full"
    new: "\tif at, done := s.find(c.Seq); done && len(s.saved[at].enc) > 0 && s.saved[at].enc[0] == byte(StatusOK) {\n\t\tres.Status, res.ResultIndex = StatusOK, s.saved[at].index\n\t} else if !done {"
