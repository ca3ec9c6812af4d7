package clidialog

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/embedded"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/keydialog"
)

// backup is a backup, and what the models had when it was made.
type backup struct {
	written
	keys      *keydialog.Keys
	keyspaces map[string]savedKeyspace
	// inSeries is set if it is in the directory of backups. Otherwise it is a full one elsewhere.
	inSeries bool
}

type savedKeyspace struct {
	records []*etcdpb.Record
	settings
}

// written is a backup in the output of `backup create` and `backup list`.
type written struct {
	File    string
	ID      string
	Parent  string
	Time    time.Time
	Full    bool
	Keys    int
	Deleted int
	Error   string
}

func (d *Dialog) seriesDir() string { return filepath.Join(d.Dir, "backups") }

func (d *Dialog) series() []*backup {
	return slices.DeleteFunc(slices.Clone(d.backups), func(b *backup) bool { return !b.inSeries })
}

// isEmpty reports whether the backup has no keys, and no keyspace with keys or leases.
func (b *backup) isEmpty() bool {
	for _, k := range b.keyspaces {
		if contentsOf(k.records) != (contents{}) {
			return false
		}
	}
	return len(b.keys.All()) == 0
}

// exportOf returns the records of a file that is made from a keyspace of the backup.
func (b *backup) exportOf(name string) []*etcdpb.Record {
	records := slices.Clone(b.keyspaces[name].records)
	records[0] = &etcdpb.Record{Revision: records[0].Revision + 1}
	return records
}

// CreateBackup makes a backup in the directory of backups, in a file, or on standard output.
func (d *Dialog) CreateBackup(ctx context.Context) { d.createBackup(ctx, !d.OneIn(4)) }

func (d *Dialog) createBackup(ctx context.Context, inSeries bool) {
	c := newCommand("backup create", "--rate", dialog.Pick(d.Session, "auto", "0", "1MiB"))
	d.prepareToRead(ctx, c)
	d.Keys.Audit(ctx)
	b := &backup{keys: d.Keys.Keys.Clone(), keyspaces: map[string]savedKeyspace{}, inSeries: inSeries}
	leastKeys := len(b.keys.All())
	for name, k := range d.Keyspaces {
		b.keyspaces[name] = savedKeyspace{k.Model.Records(k.Model.Revision()), k.settings}
		leastKeys += contentsOf(b.keyspaces[name].records).Keys
	}
	if d.OneIn(3) {
		sleep.For(ctx, time.Second) // The names of files have whole seconds.
	}
	if !inSeries && d.OneIn(2) {
		c.add("-")
		if stdout, ok := d.run(ctx, d.Site, c); ok {
			b.File = d.newPath()
			b.Full = true
			must(os.WriteFile(b.File, []byte(stdout), 0o600))
			d.backups = append(d.backups, b)
		}
		return
	}
	mustBeFull := !inSeries || len(d.series()) == 0
	keep := 0
	if inSeries {
		c.add(d.seriesDir() + "/")
		if d.OneIn(4) {
			mustBeFull = true
			c.add("--full")
		}
		if d.OneIn(4) {
			keep = 1 + d.Rand.IntN(2)
			c.add("--keep", fmt.Sprint(keep))
		}
	} else {
		c.add(d.newPath())
	}
	if _, ok := d.runJSON(ctx, d.Site, c, &b.written); !ok {
		return
	}
	d.checkCreated(c, b, mustBeFull, leastKeys)
	d.backups = append(d.backups, b)
	d.prune(keep)
	d.Count("backups made by commands", 1)
}

// checkCreated checks the output of `backup create`.
func (d *Dialog) checkCreated(c *command, b *backup, mustBeFull bool, keys int) {
	series := d.series()
	switch {
	case b.Full && b.Keys < keys, !b.Full && (mustBeFull || b.Parent != series[len(series)-1].ID):
		d.Violate("command/backup", "holdfast %q has printed %+v for %d keys, after %d other backups", c.args, b.written, keys, len(series))
	case b.Full && !mustBeFull && series[len(series)-1].Full:
		d.Violate("command/backup", "holdfast %q has made a full backup right after another", c.args)
	}
	if info, err := os.Stat(b.File); err != nil || info.Mode().Perm()&0o077 != 0 && os.PathSeparator == '/' {
		d.Violate("command/backup", "the file of holdfast %q is missing, or others may read it: %v", c.args, err)
	}
}

// prune forgets the backups that --keep deletes.
func (d *Dialog) prune(keep int) {
	full := 0
	for _, b := range slices.Backward(d.series()) {
		if keep > 0 && full == keep {
			d.backups = slices.DeleteFunc(d.backups, func(other *backup) bool { return other == b })
		} else if b.Full {
			full++
		}
	}
}

// choose adds the arguments with which a command reads a backup, in one of the ways to name it.
func (d *Dialog) choose(c *command, b *backup) {
	series := d.series()
	switch way := d.Rand.IntN(4); {
	case way == 0 && b.Full:
		c.stdin = readFile(b.File)
		c.add("-")
	case way == 1 || !b.inSeries:
		c.add(b.File)
	case way == 2 && b == series[len(series)-1]:
		c.add(d.seriesDir())
	default:
		name := filepath.Base(b.File)
		c.add(d.seriesDir(), "--at", dialog.Pick(d.Session, name, strings.TrimSuffix(name, filepath.Ext(name)), b.Time.Format(time.RFC3339Nano)))
	}
}

// checkBackups lists and checks the directory of backups, and then a copy with a damaged or a
// missing file. Exactly the backups that do not build on that file must still be usable.
func (d *Dialog) checkBackups(ctx context.Context) {
	series := d.series()
	if len(series) == 0 {
		return
	}
	var got, want []written
	for _, b := range series {
		want = append(want, b.written)
		want[len(want)-1].File = filepath.Base(b.File)
	}
	c := newCommand("backup list", d.seriesDir())
	d.runJSON(ctx, d.Site, c, &got)
	d.expect(c, got, want)
	d.run(ctx, d.Site, newCommand("check backup", dialog.Pick(d.Session, d.seriesDir(), dialog.Pick(d.Session, d.backups...).File)))

	copied := d.newPath()
	victim := d.Rand.IntN(len(series))
	isLost := d.OneIn(3)
	must(os.Mkdir(copied, 0o700))
	broken := map[*backup]bool{}
	for i, b := range series {
		broken[b] = i == victim || i > 0 && !b.Full && broken[series[i-1]]
		content := readFile(b.File)
		if i == victim {
			content = d.damage(content)
		}
		if i != victim || !isLost {
			must(os.WriteFile(filepath.Join(copied, filepath.Base(b.File)), content, 0o600))
		}
	}
	c = newCommand("check backup", copied)
	if isNoticeable := !isLost || victim+1 < len(series) && broken[series[victim+1]]; isNoticeable || len(series) == 1 {
		c.refusal = embedded.Violation
		c.anyRefusal = !isNoticeable
	}
	d.run(ctx, d.Site, c)
	b := dialog.Pick(d.Session, series...)
	name := d.anyKeyspace()
	path := filepath.Join(copied, filepath.Base(b.File))
	check := newCommand("check backup", path)
	export := newCommand("export --keyspace", name, "--from-backup", path)
	if broken[b] {
		check.refusal = embedded.Violation
		check.anyRefusal = true
		export.refusal = embedded.Failure
		export.anyRefusal = true
	}
	d.run(ctx, d.Site, check)
	d.checkExport(ctx, export, b.exportOf(name))
	d.Count("damaged backups checked by commands", 1)
}

// restoreKeyspace restores one keyspace of a backup, under its name or another.
func (d *Dialog) restoreKeyspace(ctx context.Context) {
	if len(d.backups) == 0 {
		return
	}
	b := dialog.Pick(d.Session, d.backups...)
	from := d.anyKeyspace()
	to := d.anyKeyspace()
	c := newCommand("backup restore --keyspace", from)
	saved := b.keyspaces[from]
	if to != from {
		c.add("--as", to)
	}
	d.choose(c, b)
	var got struct {
		Keys int `json:"keyspace_keys"`
	}
	printed, ok := d.load(ctx, c, to, saved.records, true, &got)
	if printed {
		d.expect(c, got.Keys, contentsOf(saved.records).Keys)
	}
	if ok {
		d.Keyspaces[to].restoreSettings(saved.settings, d.list(ctx, d.Site)[to].settings)
		d.checkList(ctx, d.Site)
	}
}

// restoreSettings gives a keyspace the settings of a backup. If those were never changed, it may
// keep its own.
func (k *Keyspace) restoreSettings(saved, real settings) {
	if saved != (settings{}) || real == saved {
		k.settings = saved
	}
}

// Standby is a second cluster, which has been restored from a backup.
type Standby struct {
	*Site
	origin   *backup
	skipTTLs bool
}

// Restore restores one of the backups into a new cluster, whose dialogs have empty models.
func (d *Dialog) Restore(ctx context.Context, site *Site) *Standby {
	return d.restore(ctx, site, dialog.Pick(d.Session, d.backups...))
}

// restore restores a backup into a cluster that is empty, and then tries a second restore.
func (d *Dialog) restore(ctx context.Context, site *Site, b *backup) *Standby {
	s := &Standby{Site: site, origin: b, skipTTLs: d.OneIn(5)}
	c := s.command()
	d.choose(c, s.origin)
	var got struct {
		Keys   int
		Before bool `json:"restored_before"`
	}
	if _, ok := d.runJSON(ctx, site, c, &got); !ok {
		return s
	}
	site.Keys.Keys = s.origin.keys.Restored(s.skipTTLs)
	d.expect(c, got.Keys, len(site.Keys.Keys.All()))
	d.replaceKeyspaces(ctx, c, site, s.origin)
	other := dialog.Pick(d.Session, d.backups...)
	if other != s.origin && s.origin.isEmpty() {
		// A cluster without keys and leases accepts another backup, as a new one does.
		return d.restore(ctx, site, other)
	}
	// The same restore has nothing left to do, and any other finds the cluster in use.
	c = s.command()
	d.choose(c, other)
	if other != s.origin {
		c.refusal = embedded.Denied
	}
	if printed, _ := d.runJSON(ctx, site, c, &got); printed {
		d.expect(c, got.Before, true)
	}
	site.Audit(ctx)
	d.Count("clusters restored by commands", 1)
	return s
}

func (s *Standby) command() *command {
	c := newCommand("backup restore")
	if s.skipTTLs {
		c.add("--skip-ttls")
	}
	return c
}

// replaceKeyspaces gives the models of a site the keyspaces of a backup.
func (d *Dialog) replaceKeyspaces(ctx context.Context, c *command, site *Site, b *backup) {
	now := d.list(ctx, site)
	for _, name := range site.names() {
		k := site.Keyspaces[name]
		saved := b.keyspaces[name]
		if least := max(k.Model.Revision(), saved.records[0].Revision); now[name].Revision <= least {
			d.Violate("command/revision", "after holdfast %q, keyspace %s has revision %d, which is not above %d", c.args, name, now[name].Revision, least)
		}
		k.restoreSettings(saved.settings, now[name].settings)
		k.loaded(ctx, now[name].Revision, saved.records)
	}
	d.checkList(ctx, site)
}

// Update makes a new backup, and brings a standby up to date. A key that only the standby has
// survives if all backups since its origin exist.
func (d *Dialog) Update(ctx context.Context, s *Standby) {
	d.createBackup(ctx, true)
	ownKey := s.Keys.Prefix + "standby"
	s.Keys.Put(ctx, ownKey)
	if d.Ended() {
		return
	}
	b := d.backups[len(d.backups)-1]
	c := s.command()
	c.add("--update")
	d.choose(c, b)
	s.Close(ctx)
	if _, ok := d.run(ctx, s.Site, c); !ok {
		return
	}
	keys := s.Keys.Keys
	keys.RaiseVersions(b.keys.Newest())
	wanted := b.keys.Restored(s.skipTTLs)
	hasHistory := slices.Contains(d.series(), s.origin) && c.stdin == nil
	for _, key := range slices.Concat(keys.All(), wanted.All()) {
		have, exists := keys.Get(key)
		switch want, isWanted := wanted.Get(key); {
		case key == ownKey && hasHistory:
		case !isWanted:
			keys.Delete(key)
		case exists && have.Value == want.Value && have.TTL == want.TTL && have.Lease == want.Lease:
			keys.Touch(key)
		default:
			keys.Put(key, want)
		}
	}
	d.replaceKeyspaces(ctx, c, s.Site, b)
	s.Keys.Audit(ctx)
	d.Count("clusters updated by commands", 1)
}
