# The second page of a descending list has the keys after the cursor in place of those before it.
id: STORE-08
title: a reverse list of Store continues in the wrong direction
origin: own
source: no system in particular
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/grpcio/store
    func: Service.List
    old: 'keys.After(in.After, in.Reverse)'
    new: 'keys.After(in.After, false)'
