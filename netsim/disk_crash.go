package netsim

import (
	"bytes"

	"github.com/holdfastdb/holdfast/internal/crash"
)

// Kill closes all open files and releases all locks of the disk, as the exit of its process does.
// Unsynced data is kept.
func (d *Disk) Kill() { d.crash(ProcessKill) }

// PowerLoss is like Kill, but also loses some or all unsynced data.
func (d *Disk) PowerLoss() {
	d.stats.PowerLosses++
	d.crash(PowerLoss)
}

// crash applies a crash of the machine to the disk.
func (d *Disk) crash(mode CrashMode) {
	d.epoch++
	clear(d.locks)
	d.forgetMisdirected()
	if mode == PowerLoss {
		d.lose()
	}
	d.blown = false
}

// loss is one power loss in progress.
type loss struct {
	d     *Disk
	rnd   splitmixer
	style crash.Style
}

var defaultKeep = []float64{0, 0.1, 0.5, 0.9, 1}

// lose decides what survives a power loss: first the directory entries, then the contents of the
// remaining files.
func (d *Disk) lose() {
	d.losses++
	l := &loss{d: d, rnd: splitmixer(mix(d.seed, d.losses))}
	choices := d.cfg.Keep
	if len(choices) == 0 {
		choices = defaultKeep
	}
	keep := choices[l.rnd.IntN(len(choices))]
	if prefix := chance((*uint64)(&l.rnd), d.cfg.Prefix); keep > 0 {
		l.style = crash.Style{Keep: keep, Prefix: prefix && keep < 1, Torn: d.cfg.Torn, Growth: 0.25}
	}
	l.names()
	d.used = 0
	l.tree(d.root)
	d.note(KindDisk, "power-loss", 0, uint64(l.rnd))
}

// names applies the directory changes that survive. Each of them sets its names outright, so none
// depends on an earlier one.
func (l *loss) names() {
	d := l.d
	for i, kept := range crash.Names(l.style, &l.rnd, make([][]string, len(d.dirLog))) {
		if !kept {
			d.stats.LostDirEntries++
			continue
		}
		d.stats.KeptDirEntries++
		for _, a := range d.dirLog[i].set {
			a.durably()
		}
	}
	clear(d.dirLog)
	d.dirLog = d.dirLog[:0]
}

// tree resets the visible state of n, and of everything reachable from it, to the durable state.
func (l *loss) tree(n *inode) {
	if n.mark == l.d.losses {
		n.links++
		return
	}
	n.mark, n.links = l.d.losses, 1
	if !n.dir {
		l.file(n)
		n.alloc = int64(len(n.data))
		l.d.used += n.alloc
		return
	}
	clear(n.children)
	for _, name := range sortedNames(n.synced) {
		child := n.synced[name]
		n.children[name] = child
		l.tree(child)
	}
}

// file applies those of a file's unsynced writes that survive. The draws are keyed by the file, so
// they do not depend on the other files.
func (l *loss) file(n *inode) {
	if len(n.pending) > 0 {
		f := crash.File{Synced: int64(len(n.durable)), Size: int64(len(n.data))}
		for _, w := range n.pending {
			f.Writes = append(f.Writes, crash.Range{From: int64(w.off), To: int64(w.off + w.n)})
		}
		remains := l.style.File(new(splitmixer(mix(uint64(l.rnd), n.id))), f)
		n.durable = grow(n.durable, int(remains.Size))
		for _, p := range remains.Pieces {
			w := n.pending[p.Write]
			copy(n.durable[p.From:p.To], n.buf[w.start+int(p.From)-w.off:])
		}
		n.settled()
		stats := l.d.stats
		stats.KeptSectors += remains.KeptSectors
		stats.LostSectors += remains.LostSectors
		stats.TornSectors += remains.TornSectors
		stats.LostWrites += remains.LostWrites
		stats.TornWrites += remains.TornWrites
	}
	if !bytes.Equal(n.data, n.durable) {
		n.data = append([]byte(nil), n.durable...)
	}
}
