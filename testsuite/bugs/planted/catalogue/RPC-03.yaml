# A KV.Watch call that breaks in the middle of more than 1 MiB of events, and is resumed from its
# last token, misses the remaining events without a reset.
id: RPC-03
title: the first part of a split watch response has a token that covers the later parts
origin: external
source: "kragniz/python-etcd3#729"
testbed: in-process
oracles: [watch, liveness/clients]
plan: ENGINE-03
edits:
  - package: kv/grpcio
    func: watchResponses
    old: 'resp, size := &kvpb.WatchResponse{Token: previous}, 0'
    new: 'resp, size := &kvpb.WatchResponse{Token: changes.Token}, 0'
