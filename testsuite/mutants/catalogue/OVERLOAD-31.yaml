# About two runs in five find it, since the scheduler decides which responses share a batch.
id: OVERLOAD-31
title: a batch of responses is so large that its node seems silent on a slow link
origin: own
source: "Holdfast c365d486"
directed:
  package: ./testsuite/inprocess
  run: TestFloodOfReadsIsPartlyServed
edits:
  - package: kv/grpcio
    func: NewKV
    old: 'cmp.Or(cfg.MaxBatchBytes, maxBatchBytes)'
    new: 'cmp.Or(cfg.MaxBatchBytes, 16*maxBatchBytes)'
