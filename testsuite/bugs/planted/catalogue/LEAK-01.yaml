id: LEAK-01
title: a call of Lock that fails without a place keeps its slot
origin: own
source: "package kv/service, PLAIN-4"
testbed: dialogs
oracles: [leaks]
edits:
  - package: kv/service
    func: Service.Lock
    old: '} else { s.lockCalls.Release()'
    new: '} else {'
