# A resumed watch starts at the present, and silently omits the changes in between.
id: STORE-03
title: Store.Watch ignores the resume token
origin: own
source: no system in particular
testbed: in-process
oracles: [watch, liveness]
edits:
  - package: kv/grpcio/store
    func: Service.Watch
    old: 'Token: in.ResumeToken'
    new: 'Token: nil'
