id: SCRUB-02
title: a pass leaves out the log
origin: own
source: "Holdfast e9417378"
directed:
  package: ./kv/server
  run: TestColdDamageIsFoundAndRepaired
edits:
  - package: kv/server
    func: scrubber.pass
    old: 'err := s.wal.Scrub(files)'
    new: 'var err error'
