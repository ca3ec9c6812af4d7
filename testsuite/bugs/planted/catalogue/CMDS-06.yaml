# The reply to a SCAN is lost, and the client repeats the cursor on a new connection to the same
# node. It gets the following page instead. The iteration ends normally, but omits keys that existed
# throughout.
id: CMDS-06
title: a repeated SCAN cursor continues after the page whose reply was lost
origin: own
source: no system in particular
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/redis
    func: cursors.find
    old: 'return p.before, nil'
    new: 'return p.here, nil'
