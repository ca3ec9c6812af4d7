id: TXN-03
title: a transaction whose outcome is not known is sent again under another number
source: "jetcd 0.8.2, MongoDB 4.2.6"
directed:
  package: ./kv/client/core
  run: TestDoubtfulTransactionEndsWithItsSession
edits:
  - file: kv/client/core/sending.go
    old: "\t\tif o.unsettled() > 0 && !o.read {"
    new: "\t\tif o.unsettled() > 0 && !o.read && !o.txn {"
