id: UNITS-01
title: a size with a fraction or a decimal unit is rejected
origin: own
source: "Holdfast e9417378"
directed:
  package: ./cmd/holdfast/internal/style
  run: TestSizesAreRead
edits:
  - package: cmd/holdfast/internal/style
    func: ParseSize
    old: 'parts == nil'
    new: 'parts == nil || parts[2] != "" && parts[3] == ""'
