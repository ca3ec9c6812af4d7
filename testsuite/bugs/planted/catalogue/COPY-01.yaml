id: COPY-01
title: an attempt that reads from its copy and from the cluster is not validated
origin: own
source: "package core, CORE-41"
directed:
  package: ./kv/client/core
  run: TestTxnRunRetriesAReaderOnACopy
edits:
  - package: kv/client/core
    func: txnAttempt.onlyUsedCopy
    old: '&& !a.usedCluster'
    new: ''
