id: TXN-03
title: a transaction whose outcome is not known is sent again under another number
origin: external
source: "jetcd 0.8.2, MongoDB 4.2.6"
directed:
  package: ./kv/client/core
  run: TestDoubtfulTransactionEndsWithItsSession
edits:
  - package: kv/client/core
    func: Core.dispatch
    old: 'if o.unsettled() > 0 && !o.read {'
    new: 'if o.unsettled() > 0 && !o.read && !o.txn {'
