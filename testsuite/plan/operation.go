package plan

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
)

// Keys are all keys of the operations, in the order of their first use.
func (p *Plan) Keys() []string {
	var keys []string
	known := make(map[string]bool)
	know := func(key string) {
		if !known[key] {
			known[key], keys = true, append(keys, key)
		}
	}
	for i := range p.Operations {
		know(p.Operations[i].Key)
		for _, item := range p.Operations[i].Also {
			know(item.Key)
		}
	}
	return keys
}

// Input is what a client requests. Conditions use what it last saw of the key, so that many hold
// and many fail.
func (op *Operation) Input(seen history.Result) history.Input {
	in := history.Input{Kind: op.Kind, Key: op.Key, Value: op.Value, Stale: op.Stale}
	switch op.Kind {
	case history.CASVersion:
		in.ExpectVersion = max(seen.Version, 1)
	case history.CASValue:
		if in.ExpectValue = seen.Value; in.ExpectValue == "" {
			in.ExpectValue = "never written"
		}
	}
	return in
}

func (p *Plan) drawOperations(s *rand.Rand) {
	count := pick(s, 30, 100, 300, 500)
	keys := []string{"k1", "k2", "k3", "k4", "k5"}[:1+s.IntN(5)]
	// Each seed has its own weights.
	kinds := []history.Kind{
		history.Get, history.Put, history.Erase, history.CASVersion, history.CASValue, history.PutIfAbsent,
	}
	var bag []history.Kind
	for _, k := range kinds {
		for range s.IntN(6) {
			bag = append(bag, k)
		}
	}
	bag = append(bag, history.Get, history.Get, history.Put, history.Put)
	noSession := pick(s, 0, 0, 0.1, 0.5)
	// In some runs the first clients only read: they are the last to learn of a new leader.
	readers := pick(s, 0, 0, p.Clients/2)
	// Some runs come in bursts, some steadily.
	bursts := s.IntN(2) == 0
	at := make([]time.Duration, count)
	for i := range at {
		at[i] = time.Duration(s.Int64N(int64(p.HealAt)))
		if bursts && i > 0 && s.IntN(8) != 0 {
			at[i] = at[i-1] + time.Duration(s.Int64N(int64(5*time.Millisecond)))
		}
	}
	slices.Sort(at)
	p.Operations = slices.Grow(p.Operations, count)
	for i, t := range at {
		op := Operation{
			At: min(t, p.HealAt).Round(time.Microsecond), Client: 1 + s.IntN(p.Clients), Kind: pick(s, bag...),
			Key: pick(s, keys...), NoSession: s.Float64() < noSession,
		}
		if op.Client <= readers {
			op.Kind = history.Get
		}
		if op.Kind.CarriesValue() {
			op.Value = "v" + strconv.Itoa(i+1)
		}
		if op.Kind == history.Get {
			op.NoSession = false
			op.Stale = s.IntN(20) == 0
		}
		p.Operations = append(p.Operations, op)
	}
}

// drawSizes makes the values of some plans larger: then snapshots have many chunks, and limits of
// bytes are reached.
func (p *Plan) drawSizes(s *rand.Rand) {
	most := pick(s, 0, 0, 0, 100, 1500)
	if most == 0 {
		return
	}
	grow := func(value string) string { return value + "-" + strings.Repeat("x", s.IntN(most)) }
	for i := range p.Operations {
		op := &p.Operations[i]
		if op.Kind.CarriesValue() {
			op.Value = grow(op.Value)
		}
		for j := range op.Also {
			if op.Also[j].Value != "" {
				op.Also[j].Value = grow(op.Also[j].Value)
			}
		}
	}
}

// drawFollowerReads makes some reads follower reads.
func (p *Plan) drawFollowerReads(s *rand.Rand) {
	share := pick(s, 0, 0.1, 0.5)
	for i := range p.Operations {
		if op := &p.Operations[i]; op.Kind == history.Get && !op.Stale {
			op.Follower = s.Float64() < share
		}
	}
}

// maxAlso and maxScanPage bound the size of one operation.
const (
	maxAlso     = 16
	maxScanPage = 1000
)

// DrawItems turns some operations into multi-key operations or scans.
func (p *Plan) DrawItems(s *rand.Rand) {
	share := pick(s, 0, 0.1, 0.3)
	keys := p.Keys()
	for i := range p.Operations {
		op := &p.Operations[i]
		if s.Float64() >= share || op.Kind.Conditional() {
			continue
		}
		if op.Kind == history.Get && !op.Stale && s.IntN(4) == 0 {
			op.Scan = pick(s, 1, 2, 100)
			continue
		}
		for _, n := range s.Perm(len(keys)) {
			if keys[n] == op.Key || s.IntN(2) == 0 {
				continue
			}
			item := Item{Kind: op.Kind, Key: keys[n]}
			if op.Kind != history.Get {
				item.Kind = pick(s, history.Put, history.Put, history.Erase)
			}
			if item.Kind == history.Put {
				item.Value = "v" + strconv.Itoa(i+1) + "-" + item.Key
			}
			op.Also = append(op.Also, item)
		}
	}
}

// checkItems checks the keys of an operation, and records its values.
func (op *Operation) checkItems(values map[string]bool) error {
	switch {
	case op.Scan < 0 || op.Scan > maxScanPage:
		return fmt.Errorf("pages of %d keys, allowed are 0 to %d", op.Scan, maxScanPage)
	case op.Scan > 0 && (op.Kind != history.Get || op.Stale || len(op.Also) > 0):
		return errors.New("a scan is a linearizable get, and takes nothing along")
	case len(op.Also) > maxAlso:
		return fmt.Errorf("%d further keys, allowed are %d", len(op.Also), maxAlso)
	}
	for i, item := range op.Also {
		writes := item.Kind == history.Put || item.Kind == history.Erase
		sameKey := func(other Item) bool { return other.Key == item.Key }
		switch {
		case item.Key == "" || item.Key == op.Key || slices.ContainsFunc(op.Also[:i], sameKey):
			return fmt.Errorf("key %q is empty, or there twice", item.Key)
		case op.Kind == history.Get && item.Kind != history.Get, op.Kind != history.Get && !writes, op.Kind.Conditional():
			return fmt.Errorf("a %s cannot take a %s along", op.Kind, item.Kind)
		case item.Kind == history.Put && values[item.Value]:
			return fmt.Errorf("value %q is written twice: values must be unique", item.Value)
		}
		values[item.Value] = true
	}
	return nil
}
