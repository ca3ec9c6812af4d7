# In the pipeline SET a, SET b, DEL a b, the DEL can overtake SET b, so that b exists afterwards.
# MGET, MSET and EXEC can overtake earlier commands in the same way.
id: CMDS-02
title: a pipelined command on several keys waits for only one earlier command
origin: external
source: "twitter/twemproxy#353"
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/redis
    func: schedule.add
    old: 'before != nil && before != u {'
    new: 'before != nil && before != u && len(u.after) == 0 {'
