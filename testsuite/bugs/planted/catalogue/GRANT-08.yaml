# A user who has lost the permission keeps its place in the queue of a lock until its wait ends.
id: GRANT-08
title: a call that waits for a lock outlasts its permission
origin: own
source: no system in particular
testbed: dialogs
oracles: [waiting]
edits:
  - package: kv/service
    func: Service.Execute
    old: 'call.Wait > 0 && !from.Caller.trusted'
    new: 'false'
