# A value of 1 to 16 KiB that is queued after MULTI, or that waits in a pipeline, is stored with the
# bytes of later commands in it.
id: CMDS-04
title: a large argument shares memory with the read buffer of its connection
origin: external
source: "NodeRedis/node-redis-parser#6"
testbed: in-process
oracles: [ledger, watch, linearizability]
edits:
  - package: kv/resp
    func: readBulk
    old: 'data := make([]byte, min(size, firstChunk))'
    new: 'if size >= 1024 && r.Buffered() >= size+2 { whole, _ := r.Peek(size); return whole[:size:size], skip(r, size) }; data := make([]byte, min(size, firstChunk))'
