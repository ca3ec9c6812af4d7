package play

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// cutLinks maps each link that is cut now to its position in Recording.Cuts.
type cutLinks map[plan.Link]int

// update records the links that were cut or healed since the last call. It asks the network instead
// of interpreting the faults, which overlap and may change their links while they last (PLAY-5).
func (open cutLinks) update(rec *Recording, now int64, isCut func(from, to env.NodeID) bool) {
	var processes []env.NodeID
	for n := 1; n <= rec.Nodes; n++ {
		processes = append(processes, env.NodeID(n))
	}
	for c := 1; c <= rec.Clients; c++ {
		processes = append(processes, netsim.FirstClient+env.NodeID(c))
	}
	for _, from := range processes {
		for _, to := range processes {
			if from >= netsim.FirstClient && to >= netsim.FirstClient {
				continue // clients never talk to each other
			}
			link := plan.Link{From: from, To: to}
			i, was := open[link]
			switch is := isCut(from, to); {
			case is && !was:
				open[link] = len(rec.Cuts)
				rec.Cuts = append(rec.Cuts, CutLink{At: now, End: -1, From: number(from), To: number(to)})
			case was && !is:
				rec.Cuts[i].End = now
				delete(open, link)
			}
		}
	}
}
