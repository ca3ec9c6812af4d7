id: TTL-05
title: a write that is to keep the time of its key removes it
source: "Holdfast: INCR of Redis clients"
oracles: [liveness]
edits:
  - file: kv/machine/expiry.go
    old: "		case !op.writes() || op.Expiry || !bytes.Equal(op.Key, key):"
    new: "		case !op.writes() || !bytes.Equal(op.Key, key):"
