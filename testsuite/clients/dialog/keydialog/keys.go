package keydialog

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// Entry is what the model knows of a key.
type Entry struct {
	Value string
	// TTL is the one that was set, or that of the lease, or 0. Less than ttlTolerance of it passes.
	TTL time.Duration
	// Lease is the ID of a lease of Store, or "".
	Lease string
	// Version is 0 from a write until a response has shown it.
	Version uint64

	// written identifies the last write, and touched the last command that may have written the key.
	written, touched int
}

// Keys is the model of a set of keys.
type Keys struct {
	entries map[string]Entry
	// floors has a version for each key that its current or next one must exceed. floor applies to all
	// later writes.
	floors map[string]uint64
	floor  uint64
	writes int
}

// NewKeys returns a model without keys.
func NewKeys() *Keys { return &Keys{entries: map[string]Entry{}, floors: map[string]uint64{}} }

// Clone returns a copy.
func (k *Keys) Clone() *Keys {
	return &Keys{maps.Clone(k.entries), maps.Clone(k.floors), k.floor, k.writes}
}

// Restored returns the keys of a new cluster into which these have been restored.
func (k *Keys) Restored(skipTTLs bool) *Keys {
	restored := k.Clone()
	restored.RaiseVersions(k.Newest())
	for key, e := range restored.entries {
		if skipTTLs {
			e.TTL = 0
			e.Lease = ""
			restored.entries[key] = e
		}
	}
	return restored
}

// Get returns a key, and whether it exists.
func (k *Keys) Get(key string) (Entry, bool) {
	e, found := k.entries[key]
	return e, found
}

// Range returns the keys of a range in ascending order. Its permission is ignored.
func (k *Keys) Range(r dialog.Need) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(k.entries)), func(key string) bool { return !r.Contains(key) })
}

// All returns all keys in ascending order.
func (k *Keys) All() []string { return k.Range(dialog.Need{}) }

// Put gives a key the value, the TTL and the lease of an entry, and a new version.
func (k *Keys) Put(key string, e Entry) {
	k.Delete(key)
	k.floors[key] = max(k.floors[key], k.floor)
	k.writes++
	k.entries[key] = Entry{Value: e.Value, TTL: e.TTL, Lease: e.Lease, written: k.writes, touched: k.writes}
}

// Touch records that a key may have been written again with what it has.
func (k *Keys) Touch(key string) {
	if e, found := k.entries[key]; found {
		k.writes++
		k.floors[key] = max(k.floors[key], max(e.Version, 1)-1)
		e.Version = 0
		e.touched = k.writes
		k.entries[key] = e
	}
}

// Delete deletes a key, and reports whether it existed.
func (k *Keys) Delete(key string) bool {
	e, found := k.entries[key]
	if found {
		k.floors[key] = max(k.floors[key], e.Version)
		delete(k.entries, key)
	}
	return found
}

// endLease deletes the keys of a lease.
func (k *Keys) endLease(id string) {
	for _, key := range k.All() {
		if k.entries[key].Lease == id {
			k.Delete(key)
		}
	}
}

// RaiseVersions records that all later writes get higher versions than this one.
func (k *Keys) RaiseVersions(above uint64) { k.floor = max(k.floor, above) }

// Newest returns the highest known version.
func (k *Keys) Newest() (newest uint64) {
	for _, floor := range k.floors {
		newest = max(newest, floor)
	}
	for _, e := range k.entries {
		newest = max(newest, e.Version)
	}
	return max(newest, k.floor)
}

// SeeVersion learns the version of a key, and reports whether the key can have it.
func (k *Keys) SeeVersion(key string, version uint64) bool {
	e, found := k.entries[key]
	if !found || e.Version != 0 {
		return e.Version == version
	}
	e.Version = version
	k.entries[key] = e
	return version > k.floors[key]
}

const (
	// ttlUnit is the least distance between two TTLs of a dialog.
	ttlUnit = time.Hour
	// ttlTolerance is more than a run takes, and maxTTL is the limit of the store.
	ttlTolerance = 20 * time.Minute
	maxTTL       = 200 * 365 * 24 * time.Hour
	// ttlSlack is what rounding and the margin for clocks may add to a TTL.
	ttlSlack = 5 * time.Second
)

// FitsTTL reports whether a key whose TTL was set to want can have got left.
func FitsTTL(got, want time.Duration) bool {
	if want == 0 {
		return got == 0
	}
	return got > want-ttlTolerance && got <= want+ttlSlack
}

// parseInteger accepts only the shortest form of an integer.
func parseInteger(text string) (int64, bool) {
	n, err := strconv.ParseInt(text, 10, 64)
	return n, err == nil && strconv.FormatInt(n, 10) == text
}

// sum returns the value of a key after an increment. ok is false if that is impossible.
func (k *Keys) sum(key string, delta int64) (sum int64, ok bool) {
	var n int64
	if e, found := k.entries[key]; found {
		if n, ok = parseInteger(e.Value); !ok {
			return 0, false
		}
	}
	return n + delta, (n+delta > n) == (delta > 0)
}
