# A client disconnects or is cut off while responses wait to be sent to it. Their bytes count
# against MaxHeld permanently. After enough such disconnections, the idle node rejects all reads and
# large writes with OVERLOADED until it restarts.
id: RPC-07
title: the memory of unsent responses stays charged after their stream has ended
origin: external
source: "grpc/grpc-go#632"
testbed: in-process
oracles: [leaks]
edits:
  - package: kv/grpcio
    func: clientStream.end
    old: 's.kv.held.Add(int64(-s.buffered))'
    new: ''
