package backup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/kv/env"
)

const (
	// Suffix ends the names of backups in a directory.
	Suffix = ".backup"
	// Unfinished is the file that a running backup writes in a directory (Create).
	Unfinished = "unfinished"
	// maxChain limits the number of incremental backups after a full backup, since a restore needs
	// all of them.
	maxChain = 100
	nameTime = "20060102T150405Z"
)

// Directory lists the backups in a directory.
type Directory struct {
	Path string
	// Files are the complete backups, oldest first.
	Files []*File
	// Bad maps the path of each other file to its error.
	Bad map[string]error

	fs env.FS
}

// ReadDirectory finds the backups in a directory. It does not read their entries.
func ReadDirectory(files env.FS, path string) (*Directory, error) {
	names, err := files.List(path)
	if err != nil {
		return nil, err
	}
	slices.Sort(names)
	d := &Directory{Path: path, Bad: map[string]error{}, fs: files}
	for _, n := range names {
		name := files.PathJoin(path, n)
		if !strings.HasSuffix(n, Suffix) {
			continue
		}
		if info, err := files.Stat(name); err == nil && !info.Mode().IsRegular() {
			continue // opening a pipe would block
		}
		if f, err := Inspect(files, name); err != nil {
			d.Bad[name] = err
		} else {
			d.Files = append(d.Files, f)
		}
	}
	slices.SortStableFunc(d.Files, func(a, b *File) int {
		return cmp.Or(a.Header.Time.Compare(b.Header.Time), cmp.Compare(a.Path, b.Path))
	})
	return d, nil
}

// Order adjusts the time of a new backup so that it is the newest of its cluster, even if the clock
// has gone backwards.
func (d *Directory) Order(h *Header) {
	if s := d.seriesOf(h); s != nil && h.Time.UnixMilli() <= s.Newest().Header.Time.UnixMilli() {
		h.Time = s.Newest().Header.Time.Add(time.Millisecond)
	}
}

// Free returns an unused path for a new backup.
func (d *Directory) Free(at time.Time) (string, error) {
	name := d.fs.PathJoin(d.Path, at.UTC().Format(nameTime))
	for i := 1; ; i++ {
		path := name + Suffix
		if i > 1 {
			path = fmt.Sprintf("%s-%d%s", name, i, Suffix)
		}
		if _, err := d.fs.Stat(path); errors.Is(err, fs.ErrNotExist) {
			return path, nil
		} else if err != nil {
			return "", err
		}
	}
}

// Chain returns the backups that a restore of f needs, the full one first.
func (d *Directory) Chain(f *File) ([]*File, error) {
	chain := []*File{f}
	for !chain[0].Header.Full() {
		parent := chain[0].Header.Parent
		f := d.Find(parent)
		if f == nil || len(chain) > len(d.Files) {
			return nil, fmt.Errorf("%s continues a backup that is missing or incomplete (id %s)", chain[0].Path, parent)
		}
		chain = slices.Insert(chain, 0, f)
	}
	return chain, nil
}

// Previous returns the newest backup of the cluster in h, if the cluster's state follows from it.
// Otherwise it returns the reason, unless the directory is empty.
func (d *Directory) Previous(h *Header) (newest *File, why string) {
	series := d.seriesOf(h)
	switch {
	case len(d.Files) == 0:
		return nil, ""
	case h.Cluster == 0:
		return nil, "the cluster has no id yet (`holdfast cluster upgrade` gives it one)"
	case series == nil:
		return nil, "the newest backup, " + d.Files[len(d.Files)-1].Name() + ", is of another cluster"
	}
	newest = series.Newest()
	p := newest.Header
	if p.Cluster != h.Cluster || p.Partitions != h.Partitions {
		return nil, "the cluster had no id yet at its newest backup, " + newest.Name()
	}
	for _, x := range h.Parts {
		if y := p.Part(x.Partition); y == nil || y.Newest > x.Newest {
			return nil, "the cluster has an older state than the newest backup, " + newest.Name()
		}
	}
	return newest, ""
}

// Parent returns the chain that a backup with this header can continue, or why there is none.
func (d *Directory) Parent(h *Header) (chain []*File, why string) {
	newest, why := d.Previous(h)
	if newest == nil {
		return nil, why
	}
	if newest.Header.TTLs && !h.TTLs {
		return nil, "the newest backup has TTLs, which a node does not report any more"
	}
	chain, err := d.Chain(newest)
	if err != nil {
		return nil, err.Error()
	}
	incrementalBytes := int64(0)
	for _, f := range chain[1:] {
		incrementalBytes += f.Size
	}
	if len(chain) > maxChain || incrementalBytes > chain[0].Size+blockSize {
		return nil, "the incremental backups since the last full one are large or many"
	}
	return chain, ""
}

// Prune deletes the backups of the cluster in h that are followed by at least keep full backups,
// and returns the deleted names. A backup only counts if it lacks nothing that the older one has
// (BAK-8). The backups of other clusters are kept (BAK-7).
func (d *Directory) Prune(h *Header, keep int) (gone []string, err error) {
	var newerFull []*Header
	// needed has the parents of the backups that are kept.
	needed := map[ID]bool{}
	for _, f := range slices.Backward(d.seriesOf(h)) { // delete an incremental backup before its parent
		substitutes := 0
		for _, newer := range newerFull {
			if newer.substitutes(f.Header) {
				substitutes++
			}
		}
		if substitutes >= keep && !needed[f.Header.ID] {
			if err := d.fs.Remove(f.Path); err != nil {
				return gone, err
			}
			gone = append(gone, f.Name())
			continue
		}
		needed[f.Header.Parent] = true
		if f.Header.Full() {
			newerFull = append(newerFull, f.Header)
		}
	}
	return gone, nil
}
