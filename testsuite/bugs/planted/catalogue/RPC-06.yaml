# A unary write without a session is forwarded to a leader that loses its leadership after it has
# replicated the entry. The forwarding node sends the write to the other replicas, one of which may
# be the new leader. The write is applied twice, or an applied compare-and-set is reported as not
# swapped.
id: RPC-06
title: a forwarded write whose outcome is unknown is offered to the next replica
origin: external
source: "fluree/db#1716"
directed:
  package: ./kv/grpcio
  run: TestOnlyReadsAreRepeatedAfterALostResponse
edits:
  - package: kv/grpcio
    func: leaderSearch.run
    old: 'case resp.Code == kvpb.Code_UNAVAILABLE:'
    new: 'case resp.Code == kvpb.Code_UNAVAILABLE, responded && resp.Code == kvpb.Code_OUTCOME_UNKNOWN:'
