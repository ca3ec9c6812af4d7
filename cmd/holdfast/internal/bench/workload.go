package bench

import (
	"fmt"
	"math/rand/v2"

	"github.com/holdfastdb/holdfast/checker/history"
)

// workload makes the operations of one client.
type workload struct {
	opts   *Options
	rng    *rand.Rand
	client uint64
	prefix string
	count  uint64
	filler string
	seen   map[string]uint64 // versions this client saw, for compare-and-set
}

// fillerOffsets is the number of different values that a filler contains.
const fillerOffsets = 1 << 20

// newFiller returns the random text from which all clients cut their values. With a text for each,
// thousands of clients would spend the first seconds of a run drawing them.
func newFiller(o *Options) string {
	const letters = "abcdefghijklmnopqrstuvwxyz0123456789"
	rng := rand.New(rand.NewPCG(o.Seed, 0))
	text := make([]byte, fillerOffsets+o.ValueSize)
	for i := range text {
		text[i] = letters[rng.IntN(len(letters))]
	}
	return string(text)
}

func newWorkload(o *Options, client int, prefix, filler string) *workload {
	return &workload{
		opts: o, rng: rand.New(rand.NewPCG(o.Seed, uint64(client)+1)), client: uint64(client) + 1, prefix: prefix,
		filler: filler, seen: map[string]uint64{},
	}
}

// next draws an operation.
func (w *workload) next() history.Input {
	in := history.Input{Kind: history.Put, Key: keyName(w.prefix, w.rng.IntN(w.opts.Keys), w.opts.KeySize)}
	switch {
	case w.rng.Float64() < w.opts.reads():
		in.Kind = history.Get
		return in
	case w.opts.Mix == All:
		in.Kind = []history.Kind{history.Put, history.Put, history.Erase, history.PutIfAbsent, history.CASVersion}[w.rng.IntN(5)]
	}
	if in.Kind == history.CASVersion {
		in.ExpectVersion = w.seen[in.Key]
		if in.ExpectVersion == 0 {
			in.Kind = history.Put
		}
	}
	if in.Kind != history.Erase {
		in.Value = w.value()
	}
	return in
}

// saw notes a version for later compare-and-sets.
func (w *workload) saw(key string, version uint64) {
	if w.opts.Mix == All && version > 0 {
		w.seen[key] = version
	}
}

// value is unique if the run is recorded (BENCH-3), and has ValueSize bytes where they suffice for
// that.
func (w *workload) value() string {
	w.count++
	filler := w.filler[w.rng.IntN(fillerOffsets):][:w.opts.ValueSize]
	if !w.opts.Record {
		return filler
	}
	text := fmt.Sprintf("%d.%d.", w.client, w.count)
	if len(text) < len(filler) {
		text += filler[len(text):]
	}
	return text
}

// keyName is the name of key n, padded with zeros to size bytes.
func keyName(prefix string, n, size int) string {
	return fmt.Sprintf("%s%0*d", prefix, max(size-len(prefix), 1), n)
}
