# On a node whose memory for clients is used up, a write with a large result is applied but gets
# OVERLOADED. The client reports it as failed, or applies it again if it has no session.
id: RPC-02
title: an applied write whose result is dropped for lack of memory is reported as not applied
origin: external
source: "cockroachdb/cockroach#103817"
directed:
  package: ./kv/grpcio
  run: TestLargeResultsOfWritesAreBounded
edits:
  - package: kv/service
    func: Dropped
    old: 'readOnly || code == kvpb.Code_CONDITION_FAILED'
    new: 'readOnly || code != kvpb.Code_OUTCOME_UNKNOWN'
