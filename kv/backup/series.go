package backup

import (
	"cmp"
	"slices"
)

// Series holds the backups of one cluster in a directory, the oldest first. It is not empty.
type Series []*File

// Newest returns the last backup.
func (s Series) Newest() *File { return s[len(s)-1] }

// Produced reports whether a backup was made from this cluster, even if its file has been deleted.
func (s Series) Produced(id ID) bool {
	_, ours := s.Newest().Header.TimeOf(id)
	return ours || find(s, id) != nil
}

// ClusterID identifies the cluster. A sharded cluster that has no ID yet will get its seed as one.
// The result is 0 only for an unsharded cluster without an ID.
func (h *Header) ClusterID() ID { return cmp.Or(h.Cluster, h.Seed) }

func sameCluster(a, b *Header) bool {
	return a.ClusterID() == b.ClusterID() && (a.ClusterID() != 0 || a.ClusterName == b.ClusterName)
}

// Series groups the backups by cluster, in the order of each cluster's first backup.
func (d *Directory) Series() []Series {
	var all []Series
	for _, f := range d.Files {
		i := slices.IndexFunc(all, func(s Series) bool { return sameCluster(s[0].Header, f.Header) })
		if i < 0 {
			i, all = len(all), append(all, nil)
		}
		all[i] = append(all[i], f)
	}
	return all
}

// seriesOf returns the backups of the cluster in a header, nil if there are none.
func (d *Directory) seriesOf(h *Header) Series {
	var s Series
	for _, f := range d.Files {
		if sameCluster(f.Header, h) {
			s = append(s, f)
		}
	}
	return s
}

// Find returns the backup with an ID, nil if the directory has none.
func (d *Directory) Find(id ID) *File { return find(d.Files, id) }

func find(files []*File, id ID) *File {
	if i := slices.IndexFunc(files, func(f *File) bool { return f.Header.ID == id }); i >= 0 {
		return files[i]
	}
	return nil
}

// History returns the chains that hold every backup from origin up to last, the oldest first. It
// returns nil if one of these backups is missing.
func (d *Directory) History(origin ID, last *File) [][]*File {
	var chains [][]*File
	for last != nil && len(chains) <= len(d.Files) {
		chain, err := d.Chain(last)
		if err != nil {
			return nil
		}
		chains = slices.Insert(chains, 0, chain)
		if find(chain, origin) != nil {
			return chains
		}
		last = d.Find(chain[0].Header.Previous)
	}
	return nil
}
