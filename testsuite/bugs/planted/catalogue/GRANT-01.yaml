# A Go client that only watches still gets keys and values after its read permission was revoked,
# until it sends its next request on that stream.
id: GRANT-01
title: an open watch keeps receiving changes after its permission was revoked
origin: external
source: "redis/redis#11992"
testbed: dialogs
oracles: [dialog]
edits:
  - package: kv/auth
    func: Call.Amend
    old: '_ = c.Refresh()'
    new: ''
