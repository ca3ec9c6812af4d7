package cluster

import (
	"fmt"
	"time"
)

// stall detects that nothing has changed for a time.
type stall struct {
	limit time.Duration
	since time.Time
	seen  string
}

func newStall(limit time.Duration) *stall { return &stall{limit: limit, since: time.Now()} }

// note records the state. An empty state is unknown, so losing or regaining sight is no progress.
func (p *stall) note(state string) {
	if state != "" && state != p.seen {
		p.seen, p.since = state, time.Now()
	}
}

func (p *stall) over() bool { return time.Since(p.since) >= p.limit }

// pace returns the part of the placement that changes whenever there is progress, or "" if the
// driver has not responded.
func (p *Placement) pace() string {
	if !p.known() {
		return ""
	}
	text := ""
	for i := range p.Groups {
		g := &p.Groups[i]
		text += fmt.Sprintf("%d %d %v %v %s %d\n", g.Group, g.Epoch, g.Wanted, g.Holds, g.Phase, g.BytesDone)
	}
	return text
}
