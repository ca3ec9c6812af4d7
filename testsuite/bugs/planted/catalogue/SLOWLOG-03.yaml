id: SLOWLOG-03
title: the request log does not count what a Redis command has written
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestExpensiveRequestsOfRedisAndStoreAreLogged
edits:
  - package: kv/redis
    func: schedule.log
    old: 'int(t.sent)+len(r.data)'
    new: 'len(r.data)'
