# TestFloodOfReadsIsPartlyServed shows the effect, but only if many responses are ready at once.
id: OVERLOAD-31
title: a batch of responses is so large that its node seems silent on a slow link
origin: own
source: "Holdfast c365d486"
directed:
  package: ./kv/grpcio
  run: TestStreamBoundsMessages
edits:
  - package: kv/grpcio
    func: NewKV
    old: 'cmp.Or(cfg.MaxBatchBytes, maxBatchBytes)'
    new: 'cmp.Or(cfg.MaxBatchBytes, 16*maxBatchBytes)'
