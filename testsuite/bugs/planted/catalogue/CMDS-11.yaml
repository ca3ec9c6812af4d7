# The reply is ERR and says that nothing was changed, but the writes before the limit are committed.
id: CMDS-11
title: a script that exceeds a limit keeps its earlier writes
origin: own
source: no system in particular
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/redis
    func: scriptRun.execute
    old: 'return jobError{fmt.Errorf("%w: nothing was changed", err)}'
    new: 'r.fail(fmt.Sprintf("ERR %v: nothing was changed", err)); return nil'
