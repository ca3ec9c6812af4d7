# A node restarts at a new address, and nothing listens at the old one. Its peers never try the
# advertised address or the operator's hint. If the moved node is needed for the majority that would
# record its new address, the cluster stays unavailable.
id: LINK-02
title: a node keeps dialing a peer's old address when connections to it fail
origin: external
source: "Jille/raft-grpc-transport#8"
testbed: in-process
oracles: [liveness/relocation]
plan: LINK-01
edits:
  - package: kv/peer
    func: dialer.keepConnected
    old: 'ctx.Err() == nil { r.failures.Add(1) }'
    new: 'ctx.Err() == nil {}'
