id: LIST-08
title: the later pages of a list come from newer views
origin: own
source: "package kv/client/core, CORE-28"
oracles: [serializability, model]
specification:
  class: covered
  rule: State/cut
edits:
  - package: kv/node/front
    func: pager.readKept
    old: 'p.kept[i].lastUsed = p.Host.Now()'
    new: |
      p.kept[i].lastUsed = p.Host.Now()
      c := p.kept[i].cut
      for j, v := range c.views {
        if newer := p.cutter.recent[v.replica.Group()]; newer != nil && c.refs == 1 {
          newer.refs++
          c.views[j], c.state[j] = newer, newer.RangeView
          p.cutter.releaseView(v)
        }
      }
