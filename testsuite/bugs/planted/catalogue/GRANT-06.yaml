# A script runs with the node's own client, so it can read and write every key that it does not
# declare.
id: GRANT-06
title: the commands of a Redis script are not checked against the permissions of its caller
origin: own
source: no system in particular
directed:
  package: ./kv/server
  run: TestRedisScriptsHaveThePermissionsOfTheirCaller
edits:
  - package: kv/redis
    func: scriptExecution.plan
    old: 'errText = errorText(e.caller.Authorize(p.checkPermissions))'
    new: 'errText = ""'
