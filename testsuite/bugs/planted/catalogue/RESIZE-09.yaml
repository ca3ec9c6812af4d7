id: RESIZE-09
title: the status counts only the new voters of a joint configuration, and calls a needed node spare
origin: own
source: "Holdfast 59a94e43"
directed:
  package: ./cmd/holdfast/internal/cluster
  run: TestNoNodeIsSpareUntilAThirdVoterIsSettled
edits:
  - package: cmd/holdfast/internal/cluster
    func: Placement.toleratedFailures
    old: 'g.Phase == phaseSwapping'
    new: 'false'
