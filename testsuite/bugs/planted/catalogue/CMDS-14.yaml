# An empty value is mistaken for a missing key.
id: CMDS-14
title: RENAMENX and COPY overwrite an empty value
origin: own
source: no system in particular
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/redis
    func: copyKey
    old: 'old != nil'
    new: 'len(old) > 0'
