package clidialog

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/cmd/holdfast/embedded"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/etcddialog"
)

// contents describes a keyspace in the output of commands.
type contents struct {
	Keys   int `json:"keys"`
	Leases int `json:"leases"`
}

func contentsOf(records []*etcdpb.Record) (c contents) {
	for _, r := range records {
		if r.Kv != nil {
			c.Keys++
		}
		if r.Lease != nil {
			c.Leases++
		}
	}
	return c
}

func (k *Keyspace) isEmpty() bool { return contentsOf(k.Model.Records(0)) == contents{} }

// listed is a keyspace in the output of `keyspace list`.
type listed struct {
	Name string `json:"name"`
	contents
	settings
	Revision int64 `json:"revision"`
	Bytes    int   `json:"bytes"`
	Loading  bool  `json:"loading"`
}

// list returns what the cluster reports of its keyspaces. No fault disturbs it.
func (d *Dialog) list(ctx context.Context, site *Site) map[string]listed {
	var out struct{ Keyspaces []listed }
	c := newCommand("keyspace list")
	c.undisturbed = true
	d.runJSON(ctx, site, c, &out)
	all := map[string]listed{}
	for _, k := range out.Keyspaces {
		all[k.Name] = k
	}
	return all
}

func (d *Dialog) checkList(ctx context.Context, site *Site) {
	want := map[string]listed{}
	for name, k := range site.Keyspaces {
		records := k.Model.Records(0)
		l := listed{Name: name, contents: contentsOf(records), settings: k.settings, Revision: k.Model.Revision()}
		for _, r := range records {
			l.Bytes += len(r.Kv.GetKey()) + len(r.Kv.GetValue())
		}
		want[name] = l
	}
	d.expect(newCommand("keyspace list"), d.list(ctx, site), want)
}

// configure changes the settings of a keyspace to values that no run reaches.
func (d *Dialog) configure(ctx context.Context) {
	name := d.anyKeyspace()
	c := newCommand("keyspace set", name)
	want := d.Keyspaces[name].settings
	which := d.Rand.IntN(3)
	if which != 0 {
		want.Quota = d.Rand.Int64N(4) << 30
		c.add("--quota", dialog.Pick(d.Session, fmt.Sprint(want.Quota), fmt.Sprint(want.Quota>>20, "MiB")))
	}
	if which != 1 {
		hours := 100 * d.Rand.Int64N(4)
		want.RetentionMs = hours * 3_600_000
		c.add("--history", map[bool]string{true: "off", false: fmt.Sprint(hours, "h")}[hours == 0])
	}
	d.setSettings(ctx, name, c, want)
}

// SetQuota sets the quota of a keyspace, or removes it if it is 0.
func (d *Dialog) SetQuota(ctx context.Context, name string, bytes int64) {
	want := d.Keyspaces[name].settings
	want.Quota = bytes
	d.setSettings(ctx, name, newCommand("keyspace set", name, "--quota", fmt.Sprint(bytes)), want)
}

func (d *Dialog) setSettings(ctx context.Context, name string, c *command, want settings) {
	var got settings
	if printed, _ := d.runJSON(ctx, d.Site, c, &got); printed {
		d.expect(c, got, want)
		d.Keyspaces[name].settings = want
	}
}

func (d *Dialog) drop(ctx context.Context, name string) {
	k := d.Keyspaces[name]
	c := newCommand("keyspace drop", name, "--accept-data-loss")
	switch d.Rand.IntN(8) {
	case 0:
		c.args = c.args[:len(c.args)-1]
		c.refusal = embedded.Usage
	case 1:
		c.args[2] = name + "-absent"
		c.refusal = embedded.NotFound
	}
	c.interrupted = func() bool { return d.list(ctx, d.Site)[name].Revision != k.Model.Revision() }
	k.EndWaiting(ctx)
	var got contents
	printed, ok := d.runJSON(ctx, d.Site, c, &got)
	if printed {
		d.expect(c, got, contentsOf(k.Model.Records(0)))
	}
	if ok {
		dropped := k.Model.Clone()
		dropped.Apply(&etcdpb.Command{Drop: true})
		k.Replaced(ctx, dropped)
	}
}

// load runs a command that fills a keyspace with records, of which the first has their revision.
// raises says whether the keyspace must get a higher one. load reports whether that has happened.
func (d *Dialog) load(ctx context.Context, c *command, name string, records []*etcdpb.Record, raises bool, output any) (printed, ok bool) {
	k := d.Keyspaces[name]
	k.EndWaiting(ctx)
	if d.OneIn(3) && !k.isEmpty() {
		d.drop(ctx, name)
	}
	if d.OneIn(2) || !k.isEmpty() && d.OneIn(2) {
		c.add("--replace")
		raises = true
	} else if !k.isEmpty() && c.refusal == 0 {
		c.refusal = embedded.Denied
	}
	c.MayGrow = dialog.BulkGrowth
	if contentsOf(records) != (contents{}) {
		c.Grows = dialog.BulkGrowth
	}
	before := k.Model.Revision()
	wasClosed := false
	c.interrupted = func() bool {
		now := d.list(ctx, d.Site)[name]
		wasClosed = now.Loading
		switch {
		case now.Loading && !k.isEmpty():
			d.Violate("command/interrupted", "holdfast %q has failed, and keyspace %s no longer serves its keys", c.args, name)
		case !now.Loading && now.Revision == before:
			k.Audit(ctx)
		}
		return !now.Loading && now.Revision != before
	}
	if printed, ok = d.runJSON(ctx, d.Site, c, output); !ok {
		k.Audit(ctx)
		return false, false
	}
	revision := d.list(ctx, d.Site)[name].Revision
	own := records[0].Revision
	// A load that begins in an empty keyspace takes up to two revisions, and so does each repetition.
	keepsOwn := !raises && own > before+2 && !wasClosed
	if revision < max(own, before) || keepsOwn && revision != own || raises && revision <= max(own, before) {
		d.Violate("command/revision", "after holdfast %q, keyspace %s has revision %d. It had %d, and the file has %d", c.args, name, revision, before, own)
	}
	k.loaded(ctx, revision, records)
	d.Count("keyspaces loaded by commands", 1)
	return printed, true
}

// loaded tells the dialog of a keyspace that it now has other records.
func (k *Keyspace) loaded(ctx context.Context, revision int64, records []*etcdpb.Record) {
	model := k.Model.Clone()
	model.Load(revision, records)
	k.Replaced(ctx, model)
}

// importKeyspace imports a file of etcd, or one that a command has written.
func (d *Dialog) importKeyspace(ctx context.Context) {
	name := d.anyKeyspace()
	c := newCommand("import --keyspace", name)
	file := d.newKeyspaceFile(c)
	content := d.pack(file.content, true)
	if file.isChecked && d.OneIn(8) {
		content = d.damage(file.content)
		c.refusal = embedded.Denied
		c.anyRefusal = true
	}
	d.give(c, content)
	type summary struct {
		contents
		LeftOut int `json:"left_out"`
	}
	var got summary
	want := summary{contentsOf(file.records), file.leftOut}
	if d.OneIn(8) {
		c.add("--dry-run")
		if printed, _ := d.runJSON(ctx, d.Site, c, &got); printed {
			d.expect(c, got, want)
		}
		d.checkList(ctx, d.Site)
		return
	}
	if printed, _ := d.load(ctx, c, name, file.records, false, &got); printed {
		d.expect(c, got, want)
	}
}

// exportKeyspace exports a keyspace from the cluster or from a backup.
func (d *Dialog) exportKeyspace(ctx context.Context) {
	name := d.anyKeyspace()
	c := newCommand("export --keyspace", name)
	d.prepareToRead(ctx, c)
	want := etcddialog.SnapshotOf(d.Keyspaces[name].Model)
	if len(d.backups) > 0 && d.OneIn(2) {
		b := dialog.Pick(d.Session, d.backups...)
		c.add("--from-backup")
		d.choose(c, b)
		want = b.exportOf(name)
	}
	d.checkExport(ctx, c, want)
}

func (d *Dialog) checkExport(ctx context.Context, c *command, want []*etcdpb.Record) {
	stdout, ok := d.run(ctx, d.Site, c)
	if !ok {
		return
	}
	got, err := etcdtest.ReadSnapshot([]byte(stdout))
	if err == nil {
		err = etcddialog.SameContents(got, want)
	}
	if err != nil {
		d.Violate("command/file", "holdfast %q: %v", c.args, err)
	}
	d.exported = append(d.exported, &keyspaceFile{content: []byte(stdout), records: slices.Clone(got), isChecked: true})
}
