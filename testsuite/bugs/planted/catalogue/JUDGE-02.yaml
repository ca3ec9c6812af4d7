id: JUDGE-02
title: a put is acknowledged but lost if it follows a delete in the log, and only Porcupine judges the run
origin: own
source: "docs/reference/guarantees.md"
directed:
  package: ./testsuite/sim
  run: TestPorcupineAloneJudgesRuns
edits:
  - package: kv/machine
    func: store.put
    old: 's.keyBuf = s.keys.data(s.keyBuf[:0], key)'
    new: |
      if s.lastDelete == s.meta.index {
      	return
      }
      s.keyBuf = s.keys.data(s.keyBuf[:0], key)
