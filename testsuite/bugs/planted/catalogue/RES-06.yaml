id: RES-06
title: a reader whose last attempt was slow never reserves its keys
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/client/core
  run: TestAReaderReservesOnlyWhatItNeeds
edits:
  - package: kv/client/core
    func: txnTurn.begin
    old: '!t.wanted()'
    new: '!t.wanted() || !t.writes && last > maxHold'
