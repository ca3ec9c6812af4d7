id: RES-08
title: the longest reservation does not allow for the leader's own round trips
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestTransactionsEndOnSlowLinks/list_and_get/^400ms
specification:
  class: not-safety
edits:
  - package: kv/node/front
    func: reservations.claim
    old: 'ticket.QuorumRoundTrip = r.Raft().RoundTrip()'
    new: ''
