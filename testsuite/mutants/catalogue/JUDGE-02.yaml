id: JUDGE-02
title: a put is acknowledged but lost if its batch has already written the key, and only Porcupine judges the run
origin: own
source: "docs/guarantees.md"
directed:
  package: ./testsuite/run
  run: TestPorcupineAloneJudgesRuns
edits:
  - package: kv/machine
    func: store.put
    old: 's.keyBuf = s.keys.data(s.keyBuf[:0], key)'
    new: |
      if s.overlay.find(key) != nil {
      	return
      }
      s.keyBuf = s.keys.data(s.keyBuf[:0], key)
