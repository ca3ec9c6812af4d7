# After a slowdown the window stays just above its minimum, and keeps the latency of the fast
# machines as its floor. The load trials reach that state in about one run of a hundred.
id: OVERLOAD-33
title: a write window just above its minimum never learns that the machines have become slower
origin: own
source: "package core, CORE-43"
directed:
  package: ./kv/client/core
  run: TestWindowNearItsMinimumLearnsTheLatency
edits:
  - package: kv/client/core
    func: op.windowMinimal
    old: 'smallest := minWriteBytes + o.smallBytes'
    new: 'smallest := minWriteBytes'
