# If the connection between two nodes breaks after a unary write was forwarded, the node forwards
# the write again. A write without a session is applied twice, or is reported as not applied
# although it was.
id: RPC-01
title: a forwarded write counts as not sent if its connection breaks with UNAVAILABLE
origin: external
source: "Azure/azure-sdk-for-java#15304"
testbed: in-process
oracles: [outcomes/twice, outcomes/interrupted]
edits:
  - package: kv/grpcio
    func: forwarder.do
    old: 'if dial.Refused(err) {'
    new: 'if dial.Refused(err) || status.Code(err) == codes.Unavailable {'
    imports: [google.golang.org/grpc/codes, google.golang.org/grpc/status]
