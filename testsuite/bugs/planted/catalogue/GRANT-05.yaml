# A user with grants calls KV.Watch with a permitted key followed by forbidden keys. The node serves
# the call through its own client, so the user receives the values of the forbidden keys. Watches on
# a Stream are still protected by Amend.
id: GRANT-05
title: a watch of several keys is authorized by its first key alone
origin: own
source: no system in particular
testbed: dialogs
oracles: [dialog, waiting]
edits:
  - package: kv/auth
    func: Permit.CheckWatch
    old: 'range keys'
    new: 'range keys[:1]'
