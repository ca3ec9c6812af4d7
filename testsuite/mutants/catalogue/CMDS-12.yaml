# Only EVAL_RO is read-only.
id: CMDS-12
title: EVALSHA_RO may write
origin: own
source: no system in particular
testbed: in-process
oracles: [redis/script]
plan: CMDS-11
edits:
  - package: kv/redis
    func: conn.parseEval
    old: '!commands[name].writes'
    new: 'name == "eval_ro"'
