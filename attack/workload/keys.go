package workload

import (
	"cmp"
	"iter"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/checker/history"
)

const (
	// maxUnknown is the number of writes with unknown outcomes after which a key is replaced. Each
	// of them multiplies the orders that a check may have to try.
	maxUnknown = 20
	// recentKeys is the number of the newest keys that every client reads at the end.
	recentKeys = 64
	// eraWrites is the number of writes after which a keyring may change the life of its keys.
	eraWrites = 400
)

// keyring has the keys of a workload, and replaces each after a number of writes (LOAD-1).
type keyring struct {
	name func(n int) string
	// limit is the number of writes for each key, or 0 if keys are never replaced.
	limit  int
	values atomic.Int64
	// eras, if it is not nil, chooses the eras in which keys are short-lived. Some bugs need a key's
	// first write, and others a long history of it.
	eras *rand.Rand

	mu     sync.Mutex
	all    []string
	active []activeKey
	// claimed is the number of old keys that clients have taken for their final reads.
	claimed int
	// writes counts all writes, and eraLimit replaces limit during an era, unless it is 0.
	writes, eraLimit int
}

type activeKey struct {
	name            string
	writes, unknown int
	// latest is the value that was last written or read.
	latest string
}

// newKeyring returns a keyring. The options override the other arguments.
func newKeyring(o *Options, prefix string, keys, limit int) *keyring {
	r := &keyring{name: o.KeyName, limit: cmp.Or(o.WritesPerKey, limit)}
	if r.name == nil {
		r.name = func(n int) string { return prefix + strconv.Itoa(n) }
	}
	keys = cmp.Or(o.Keys, keys)
	// At the level durable, every client reads every key at the end, so there must be few.
	if o.Seed != 0 && o.WritesPerKey == 0 && !o.durable() {
		r.eras = rand.New(rand.NewPCG(o.Seed, eraWrites))
	}
	if o.SingleKey {
		keys, r.limit = 1, 0
	}
	for range keys {
		r.active = append(r.active, r.fresh())
	}
	return r
}

func (r *keyring) fresh() activeKey {
	r.all = append(r.all, r.name(len(r.all)))
	return activeKey{name: r.all[len(r.all)-1]}
}

// single returns a new key that is only used by the caller, and by the final reads.
func (r *keyring) single() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.fresh().name
}

// value returns a value that has not been written before.
func (r *keyring) value() string { return strconv.FormatInt(r.values.Add(1), 10) }

// pick returns a random key that is in use.
func (r *keyring) pick(random *rand.Rand) activeKey {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.active[random.IntN(len(r.active))]
}

// orAny returns a key, or else a random one that is in use.
func (r *keyring) orAny(key string, s Session) string {
	if key != "" {
		return key
	}
	return r.pick(s.Rand()).name
}

// shuffled returns the keys that are in use, in a random order.
func (r *keyring) shuffled(random *rand.Rand) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	names := make([]string, len(r.active))
	for i, j := range random.Perm(len(names)) {
		names[i] = r.active[j].name
	}
	return names
}

// update changes a key, unless it has been replaced.
func (r *keyring) update(name string, change func(*activeKey)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := slices.IndexFunc(r.active, func(k activeKey) bool { return k.name == name }); i >= 0 {
		change(&r.active[i])
	}
}

// saw records the value of a key.
func (r *keyring) saw(name, value string) { r.update(name, func(k *activeKey) { k.latest = value }) }

// wrote counts a write, and replaces the key if it has had enough of them.
func (r *keyring) wrote(name string, outcome history.Outcome) {
	if outcome == history.Failed || r.limit == 0 {
		return
	}
	r.update(name, func(k *activeKey) {
		k.writes++
		if outcome == history.Unknown {
			k.unknown++
		}
		r.writes++
		if r.eras != nil && r.writes%eraWrites == 0 {
			r.eraLimit = []int{0, max(2, r.limit/4), 2}[r.eras.IntN(3)]
		}
		if k.writes >= cmp.Or(r.eraLimit, r.limit) || k.unknown >= maxUnknown {
			*k = r.fresh()
		}
	})
}

// every returns all keys that were ever in use.
func (r *keyring) every() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.all)
}

// final returns the keys that one client reads at the end: the recent keys, and a share of the
// older keys. All clients together read every key.
func (r *keyring) final() iter.Seq[string] {
	return func(yield func(string) bool) {
		all := r.every()
		old := max(0, len(all)-recentKeys)
		for _, name := range all[old:] {
			if !yield(name) {
				return
			}
		}
		for {
			r.mu.Lock()
			next := r.claimed
			r.claimed++
			r.mu.Unlock()
			if next >= old || !yield(all[next]) {
				return
			}
		}
	}
}
