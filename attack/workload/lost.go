package workload

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/internal/plural"
)

const (
	// burstGap is the time between lost writes that separates two bursts.
	burstGap = time.Second
	// maxBursts is the number of bursts in an explanation.
	maxBursts = 5
)

// observation is a final read, with the values that it returned for one key.
type observation struct {
	entry  *Entry
	values map[string]bool
}

// loss finds the acknowledged writes that final reads lack.
type loss struct {
	// stale is set if a write also counts when only some of the final reads lack it.
	stale bool
	// waited is how long such reads were repeated without progress.
	waited time.Duration
	// doubtful is the number of the lost writes that other operations may explain.
	doubtful int
	// keys collects the keys of the writes that count.
	keys map[string]bool

	total int
	// lost are in no final read, and partial in only some.
	lost, partial missing
}

type missing struct {
	writes []*Entry
	// read lacks the first of the writes, and nodes are the nodes of all reads that lack any.
	read  *Entry
	nodes []int
}

// look looks for the value of an acknowledged write in the final reads of its key.
func (l *loss) look(write *Entry, key, value string, finals []observation) {
	l.total++
	var lacking []*Entry
	for _, o := range finals {
		if !o.values[value] {
			lacking = append(lacking, o.entry)
		}
	}
	m := &l.lost
	if len(lacking) < len(finals) {
		m = &l.partial
	}
	if len(lacking) == 0 || m == &l.partial && !l.stale {
		return
	}
	l.keys[key] = true
	m.writes, m.read = append(m.writes, write), cmp.Or(m.read, lacking[0])
	for _, e := range lacking {
		if !slices.Contains(m.nodes, e.Node) {
			m.nodes = append(m.nodes, e.Node)
		}
	}
}

func (l *loss) report(r *Review) {
	if n := len(l.lost.writes); n > 0 {
		message := fmt.Sprintf("%d of %d acknowledged writes were lost", n-l.doubtful, l.total)
		if l.doubtful > 0 {
			message = fmt.Sprintf("at least %s: %d are missing, and dequeues with unknown outcomes may have taken %d", message, n, l.doubtful)
		}
		r.Add(l.lost.finding(r.run, "lost-writes", message))
	}
	if n := len(l.partial.writes); n > 0 {
		f := l.partial.finding(r.run, "diverged", fmt.Sprintf("%d of %d acknowledged writes are missing from final reads through %s, "+
			"although other final reads have them", n, l.total, NodeList(l.partial.nodes)))
		f.Details = append(f.Details, fmt.Sprintf("Those reads made no progress for %v. If a replica needs longer to catch up, raise settle.", l.waited))
		r.Add(f)
	}
}

func (m *missing) finding(run *Run, aspect, message string) Finding {
	f := Finding{Oracle: oracleDurability, Aspect: aspect, Message: message, Entries: []Entry{*m.writes[0], *m.read}, timed: true, lacking: m.nodes}
	for _, e := range m.writes {
		f.Marked = append(f.Marked, e.ID)
	}
	rest := len(m.writes)
	all := bursts(m.writes)
	f.intact = all[0][len(all[0])-1].ReturnTime
	for _, burst := range all[:min(len(all), maxBursts)] {
		f.Details = append(f.Details, run.describeBurst(burst))
		rest -= len(burst)
	}
	if rest > 0 {
		f.Details = append(f.Details, fmt.Sprintf("%s in %s.", plural.Of(rest, "more write"), plural.Of(len(all)-maxBursts, "later burst")))
	}
	return f
}

// bursts groups writes by the times of their acknowledgments.
func bursts(writes []*Entry) (all [][]*Entry) {
	writes = slices.SortedFunc(slices.Values(writes), func(a, b *Entry) int { return cmp.Compare(a.Return, b.Return) })
	from := 0
	for i := range writes {
		if i+1 == len(writes) || writes[i+1].ReturnTime-writes[i].ReturnTime > int64(burstGap) {
			all, from = append(all, writes[from:i+1]), i+1
		}
	}
	return all
}

// describeBurst says when and where some writes were acknowledged, and under which faults.
func (run *Run) describeBurst(writes []*Entry) string {
	from, to := writes[0].ReturnTime, writes[0].ReturnTime
	var nodes []int
	for _, e := range writes {
		from, to, nodes = min(from, e.ReturnTime), max(to, e.ReturnTime), append(nodes, e.Node)
	}
	when := "at " + run.seconds(from)
	if run.seconds(from) != run.seconds(to) {
		when = "from " + run.seconds(from) + " to " + run.seconds(to)
	}
	text := fmt.Sprintf("%s acknowledged through %s %s", plural.Of(len(writes), "write"), NodeList(nodes), when)
	during, _, next := run.faultsAround(from, to)
	// A fault is recorded a little before it takes effect, so the last writes before a crash may be
	// acknowledged after its recorded beginning.
	if n := len(during) - 1; n >= 0 && during[n].from-from > max(0, to-during[n].from) && to-during[n].from < int64(burstGap) {
		during, next = during[:n], &during[n]
	}
	if len(during) > 0 {
		text += ", during " + run.describeFaults(during)
	}
	switch {
	case next != nil && next.from-to < int64(burstGap):
		text += ", just before " + next.name()
	case next != nil && len(during) == 0:
		text += ", before " + next.name() + " at " + run.seconds(next.from)
	}
	return text + "."
}
