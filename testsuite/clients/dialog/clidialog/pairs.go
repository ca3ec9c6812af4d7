package clidialog

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/holdfastdb/holdfast/cmd/holdfast/embedded"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog/keydialog"
)

// This file has the export and the import of Holdfast's own keys, as
// docs/reference/import-formats.md describes them.

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// pair is a line of an export.
type pair struct {
	Key     text   `json:"key"`
	Value   text   `json:"value"`
	Version uint64 `json:"version,omitempty"`
	TTLMs   int64  `json:"ttl_ms,omitempty"`
	Leased  bool   `json:"leased,omitempty"`
}

// text is a string in JSON if it is UTF-8, and an object otherwise.
type text string

type binaryText struct {
	Base64 []byte `json:"base64"`
}

func (t text) MarshalJSON() ([]byte, error) {
	if utf8.ValidString(string(t)) {
		return json.Marshal(string(t))
	}
	return json.Marshal(binaryText{[]byte(t)})
}

func (t *text) UnmarshalJSON(encoded []byte) error {
	var binary binaryText
	if json.Unmarshal(encoded, &binary) == nil {
		*t = text(binary.Base64)
		return nil
	}
	return json.Unmarshal(encoded, (*string)(t))
}

func (d *Dialog) export(ctx context.Context) {
	c := newCommand("export")
	prefix := ""
	if d.OneIn(2) {
		prefix = d.Keys.Prefix + dialog.Pick(d.Session, "a", "b", "d")
		c.add("--prefix", prefix)
	}
	d.Keys.Audit(ctx)
	stdout, ok := d.run(ctx, d.Site, c)
	if !ok {
		return
	}
	var got, want []pair
	for line := range strings.Lines(stdout) {
		var p pair
		if err := json.Unmarshal([]byte(line), &p); err != nil {
			d.Violate("command/output", "holdfast %q has printed the line %q: %v", c.args, line, err)
		}
		if e, _ := d.Keys.Keys.Get(string(p.Key)); keydialog.FitsTTL(time.Duration(p.TTLMs)*time.Millisecond, e.TTL) {
			p.TTLMs = e.TTL.Milliseconds()
		}
		got = append(got, p)
	}
	for _, key := range d.Keys.Keys.Range(dialog.Prefix(0, prefix)) {
		e, _ := d.Keys.Keys.Get(key)
		want = append(want, pair{text(key), text(e.Value), e.Version, e.TTL.Milliseconds(), e.Lease != ""})
	}
	d.expect(c, got, want)
}

// importKeys imports random pairs in a random format. Some keys exist, and some occur twice.
func (d *Dialog) importKeys(ctx context.Context) {
	c := newCommand("import")
	write := dialog.Pick(d.Session, d.writeJSON, d.writeDump, d.writeCSV, d.writeCSV)
	pairs := make([]pair, dialog.Pick(d.Session, 1, 3, 8, 20))
	for i := range pairs {
		pairs[i].Key = text(d.Keys.Prefix + dialog.Pick(d.Session, "a", "b", "b{t}", "d", "dü", fmt.Sprint("d", d.Rand.IntN(12))))
		pairs[i].Value = dialog.Pick[text](d.Session, "", "1", "text", "1,50", "a;b", "a\tb", `say "hi"`, "two\nlines", "cr\r\nlf", " padded ", "€")
	}
	var defaultTTL time.Duration
	keepTTL := d.OneIn(4)
	if keepTTL {
		c.add("--keep-ttl")
	} else if d.OneIn(3) {
		defaultTTL = d.Keys.DrawTTL()
		c.add("--ttl", defaultTTL.String())
	}
	d.Keys.Audit(ctx)
	content, pairs := write(c, pairs)
	d.give(c, d.pack(content, false))
	after, written := d.imported(pairs, defaultTTL, keepTTL)
	c.MayGrow = dialog.BulkGrowth
	if slices.ContainsFunc(pairs, func(p pair) bool { return !p.Leased }) {
		c.Grows = dialog.BulkGrowth
	}
	// A repetition is not the same as one import if a key with a TTL follows one without, or is
	// leased.
	c.undisturbed = keepTTL || slices.ContainsFunc(pairs, func(p pair) bool { return p.Leased })
	dryRun := d.OneIn(8)
	if dryRun {
		c.add("--dry-run")
		c.Demand = dialog.Demand{}
		after = d.Keys.Keys
		written = len(pairs)
	}
	var got struct{ Keys int }
	if _, ok := d.runJSON(ctx, d.Site, c, &got); ok {
		d.expect(c, got.Keys, written)
		d.Keys.Keys = after
		d.Count("keys imported by commands", int64(written))
	}
	d.Keys.Audit(ctx)
}

// imported returns the keys after an import, and the number that it writes.
func (d *Dialog) imported(pairs []pair, defaultTTL time.Duration, keepTTL bool) (after *keydialog.Keys, written int) {
	after = d.Keys.Keys.Clone()
	for _, p := range pairs {
		after.RaiseVersions(p.Version)
		old, exists := after.Get(string(p.Key))
		e := keydialog.Entry{Value: string(p.Value), TTL: time.Duration(p.TTLMs) * time.Millisecond}
		switch {
		case p.Leased && exists:
			continue
		case e.TTL == 0 && keepTTL:
			e.TTL = old.TTL
			e.Lease = old.Lease
		case e.TTL == 0:
			e.TTL = defaultTTL
		}
		after.Put(string(p.Key), e)
		written++
	}
	return after, written
}

// The functions that write a file also add the flags for it. They return the pairs that it must
// yield.

// writeJSON writes an export of another cluster, as lines or as an array.
func (d *Dialog) writeJSON(_ *command, pairs []pair) ([]byte, []pair) {
	version := dialog.Pick(d.Session, 0, 1, d.Keys.Keys.Newest()+1_000_000)
	// A full disk would let these in, and reject the others.
	mayLease := d.Condition.Rejects == dialog.NoGrowth && d.OneIn(2)
	for i := range pairs {
		p := &pairs[i]
		p.Version = version
		if d.OneIn(6) {
			p.Key = text(d.Keys.Prefix + "a\xff")
			p.Value = "\xfe\x00"
		}
		if d.OneIn(3) {
			p.TTLMs = d.Keys.DrawTTL().Milliseconds()
			p.Leased = mayLease && d.OneIn(2)
		}
	}
	// The keys of the old cluster's locks and leases must be left out.
	all := slices.Insert(slices.Clone(pairs), d.Rand.IntN(len(pairs)+1),
		pair{Key: "lock/{old}/8000000000000001", TTLMs: 1000, Leased: true}, pair{Key: "_holdfast/lease/8000000000000001", TTLMs: 1000, Leased: true})
	var content bytes.Buffer
	encoder := json.NewEncoder(&content)
	if d.OneIn(3) {
		encoder.SetIndent("", dialog.Pick(d.Session, "", "  "))
		must(encoder.Encode(all))
		return content.Bytes(), pairs
	}
	for _, p := range all {
		must(encoder.Encode(p))
	}
	return content.Bytes(), pairs
}

// writeDump writes the output of etcdctl. Lease 1 is in the file, and lease 2 is not.
func (d *Dialog) writeDump(c *command, pairs []pair) (content []byte, imported []pair) {
	ttls := map[int64]time.Duration{1: d.Keys.DrawTTL()}
	if d.OneIn(2) {
		ttls[2] = d.Keys.DrawTTL()
		c.add("--lease-ttl", ttls[2].String())
	}
	var kvs []*etcdpb.KeyValue
	for _, p := range pairs {
		kv := &etcdpb.KeyValue{Key: []byte(p.Key), Value: []byte(p.Value), CreateRevision: 2, ModRevision: 7, Version: 1, Lease: dialog.Pick[int64](d.Session, 0, 0, 1, 2)}
		kvs = append(kvs, kv)
		if p.TTLMs = ttls[kv.Lease].Milliseconds(); kv.Lease == 0 || p.TTLMs != 0 {
			imported = append(imported, p)
		}
	}
	seconds := int64(ttls[1] / time.Second)
	return append(leaseLine(1, seconds, 2*seconds), rangeLine(7, kvs)...), imported
}

// writeCSV writes a table as a spreadsheet would. If the flags do not describe it, the import may
// reject it as ambiguous, but must not misread it.
func (d *Dialog) writeCSV(c *command, pairs []pair) ([]byte, []pair) {
	separator := dialog.Pick(d.Session, ",", ";", "\t")
	newline := dialog.Pick(d.Session, "\n", "\r\n", "\r")
	quotesAll := d.OneIn(3)
	swapped := d.OneIn(4)
	wide := d.OneIn(5)
	var table strings.Builder
	row := func(key, value, other text) {
		fields := []string{string(key), string(value)}
		if swapped {
			slices.Reverse(fields)
		}
		if wide {
			fields = slices.Insert(fields, 1, string(other))
		}
		for i, field := range fields {
			if quotesAll || strings.ContainsAny(field, separator+"\"\r\n") {
				fields[i] = `"` + strings.ReplaceAll(field, `"`, `""`) + `"`
			}
		}
		table.WriteString(strings.Join(fields, separator) + newline)
	}
	if d.OneIn(6) {
		table.WriteString("A title" + newline)
		c.add("--skip-lines", "1")
	} else if d.OneIn(6) {
		table.WriteString("sep=" + separator + newline)
	}
	columns := map[[2]bool]string{{true, false}: "2,1", {false, true}: "1,3", {true, true}: "3,1"}[[2]bool{swapped, wide}]
	switch d.Rand.IntN(4) {
	case 0:
		row("Key", "VALUE", "comment")
		columns = map[bool]string{true: "key,value"}[wide]
	case 1:
		row("sku", "price", "comment")
		columns = "sku,price"
		c.add("--separator", separator)
	case 2:
		c.add("--no-header", "--separator", separator, "--trim-spaces=false")
	default:
		c.refusal = embedded.Denied
		c.mayRefuse = true
	}
	if columns != "" {
		c.add("--columns", columns)
	}
	for _, p := range pairs {
		row(p.Key, p.Value, "other")
		if d.OneIn(10) {
			table.WriteString(newline)
		}
	}
	return d.encode(c, table.String()), pairs
}

// encode returns a text in one of the encodings that spreadsheets write.
func (d *Dialog) encode(c *command, text string) (content []byte) {
	const byteOrderMark = "\ufeff"
	switch d.Rand.IntN(6) {
	case 0:
		return []byte(byteOrderMark + text)
	case 1:
		for _, unit := range utf16.Encode([]rune(byteOrderMark + text)) {
			content = append(content, byte(unit), byte(unit>>8))
		}
		return content
	case 2:
		c.add("--encoding", "windows-1252")
		return []byte(strings.NewReplacer("ü", "\xfc", "€", "\x80").Replace(text))
	}
	return []byte(text)
}
