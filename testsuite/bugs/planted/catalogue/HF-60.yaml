id: HF-60
title: a write with a revoked lease begins the lease again, so its holder never learns that its keys are gone
origin: own
source: Holdfast, found by an in-process run
directed:
  package: ./kv/client/core
  run: TestStoreOnlyRenewsAnExistingPart
edits:
  - package: kv/client/core
    func: Op.keepExistingPart
    old: 'op.store == nil ||'
    new: 'true || op.store == nil ||'
