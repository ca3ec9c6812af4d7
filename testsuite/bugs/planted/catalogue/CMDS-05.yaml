# A connection has two unbatched commands on one key in flight, and a third arrives after the first
# has finished. The third does not wait for the second. A pipelined GET misses the preceding write,
# or two writes take effect in the wrong order.
id: CMDS-05
title: a finished command removes a later command from the order of its key
origin: external
source: "twitter/twemproxy#193"
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/redis
    func: schedule.forget
    old: 's.last[string(key)] == u'
    new: 's.last[string(key)] != nil'
