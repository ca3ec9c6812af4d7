# A KV.Watch call has delivered some changes, and then breaks between the parts of a split response.
# The client's last token is the one that the call began with. On resuming, it receives all changes
# of that call again, so versions go backwards, or it gets a needless reset.
id: RPC-08
title: the first parts of a split watch response carry the token from the start of the call
origin: own
source: no system in particular
testbed: in-process
oracles: [watch]
plan: RESTORE-04
edits:
  - package: kv/grpcio
    func: KV.Watch
    old: 'token = changes.Token'
    new: ''
