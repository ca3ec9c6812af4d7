# Pipelined writes to one key that time out together get UNAVAILABLE instead of UNKNOWN, although
# they may be applied. If the outcome becomes unknown before the deadline, they are applied twice.
id: CMDS-01
title: pipelined commands whose batch has an unknown outcome are executed again one by one
origin: external
source: "scylladb/gocql#1075"
testbed: in-process
oracles: [ledger, linearizability, redis, outcomes/interrupted]
edits:
  - package: kv/redis
    func: schedule.runAsBatch
    old: 'if err == nil && res.ConditionFailed || isInvalid(err) || errors.Is(err, client.ErrNoSpace) {'
    new: 'if err != nil || res.ConditionFailed {'
