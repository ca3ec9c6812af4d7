# The node moves its deadline further away, and the timer fires at its old setting. From then on the
# node ticks only when another event wakes it. Under load little shows, but in a quiet cluster
# heartbeats, elections and the expiry of keys stall.
id: LIVE-09
title: the loop's timer is not set again after it has fired before the deadline
origin: external
source: "sozu-proxy/sozu#1354"
testbed: in-process
oracles: [timer]
edits:
  - package: kv/osio
    func: Loop.sleep
    old: 'l.timer.fired()'
    new: 'if l.Now() >= l.timer.deadline { l.timer.fired() }'
