# Only EVAL_RO is read-only.
id: CMDS-12
title: EVALSHA_RO may write
origin: own
source: no system in particular
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/redis
    func: conn.parseEval
    old: '!commands[name].writes'
    new: 'name == "eval_ro"'
