id: DISK-12
title: a batch is written as independent records
origin: external
source: "tikv/raft-engine 3353011; cockroachdb/cockroach PR#20939"
quick: true
oracles: [rules/partial-commit]
specification:
  class: not-safety
  reason: Each record is complete and they are written in order, as if they were separate batches.
edits:
  - package: kv/wal
    func: Log.Commit
    old: |
      offset, err := l.write(b.buf, frameBatch)
      if err != nil {
      	return l.fail(err)
      }
      l.publish(b, offset)
    new: |
      for i := range b.sections {
      	s := &b.sections[i]
      	one := append(make([]byte, frameHdrSize), b.buf[s.offset:s.offset+s.length]...)
      	offset, err := l.write(one, frameBatch)
      	if err != nil {
      		return l.fail(err)
      	}
      	s.offset = frameHdrSize
      	l.mu.Lock()
      	l.groups[s.group].index.apply(s, l.active.number, offset)
      	l.settled = false
      	l.mu.Unlock()
      }
