package registers

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Workload is the workload of registers.
var Workload = definition{}

type definition struct{}

func (definition) Name() string { return "registers" }

func (definition) Stage() plan.Stage { return plan.BeforeFaults }

func (definition) In(p *plan.Plan) bool { return len(p.Operations) > 0 }

func (definition) Draw(p *plan.Plan) {
	drawOperations(p, netsim.NewStream(p.Seed, "plan/operations"))
	drawFollowerReads(p, netsim.NewStream(p.Seed, "plan/follower-reads"))
	DrawMultiKey(p, netsim.NewStream(p.Seed, "plan/several"))
	drawManyKeys(p, netsim.NewStream(p.Seed, "plan/keys"))
	drawSizes(p, netsim.NewStream(p.Seed, "plan/sizes"))
}

func (definition) Validate(p *plan.Plan) error {
	values := make(map[string]bool, len(p.Operations))
	for i := range p.Operations {
		op := &p.Operations[i]
		switch {
		case op.Client < 1 || op.Client > p.Clients:
			return fmt.Errorf("plan: operation %d: client %d is not one of 1 to %d", i, op.Client, p.Clients)
		case op.Key == "":
			return fmt.Errorf("plan: operation %d: the key is empty", i)
		case op.Kind.CarriesValue() && values[op.Value]:
			return fmt.Errorf("plan: operation %d: value %q is written twice: values must be unique", i, op.Value)
		case op.At < 0 || i > 0 && op.At < p.Operations[i-1].At:
			return fmt.Errorf("plan: operation %d is out of order in time", i)
		}
		values[op.Value] = true
		if err := validateItems(op, values); err != nil {
			return fmt.Errorf("plan: operation %d: %w", i, err)
		}
	}
	return nil
}

// Prefix implements plan.Prefixer. The keys stay the same, so that clients read the restored data,
// but the values must be unique across both clusters.
func (definition) Prefix(p *plan.Plan, prefix string) {
	for i := range p.Operations {
		op := &p.Operations[i]
		if op.Kind.CarriesValue() {
			op.Value = prefix + op.Value
		}
		for j := range op.Also {
			if item := &op.Also[j]; item.Kind.CarriesValue() {
				item.Value = prefix + item.Value
			}
		}
	}
}

// RecoveryTime implements plan.RecoveryExtender. Retries may have put several copies of each
// operation into the log, and all of them have to be applied.
func (definition) RecoveryTime(p *plan.Plan) time.Duration {
	const copies = 4
	return copies*time.Duration(len(p.Operations))*p.Disk.ApplyJitter + timeForLimits(p)
}

func drawOperations(p *plan.Plan, s *rand.Rand) {
	count := plan.Pick(s, 30, 100, 300, 500)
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
	noSession := plan.Pick(s, 0, 0, 0.1, 0.5)
	// In some runs the first clients only read: they are the last to learn of a new leader.
	readers := plan.Pick(s, 0, 0, p.Clients/2)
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
		op := plan.Operation{
			At: min(t, p.HealAt).Round(time.Microsecond), Client: 1 + s.IntN(p.Clients), Kind: plan.Pick(s, bag...),
			Key: plan.Pick(s, keys...), NoSession: s.Float64() < noSession,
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

// drawSizes enlarges the values of some plans, so that Raft snapshots have many chunks and byte
// limits are reached.
func drawSizes(p *plan.Plan, s *rand.Rand) {
	most := plan.Pick(s, 0, 0, 0, 100, 1500)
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
func drawFollowerReads(p *plan.Plan, s *rand.Rand) {
	share := plan.Pick(s, 0, 0.1, 0.5)
	for i := range p.Operations {
		if op := &p.Operations[i]; op.Kind == history.Get && !op.Stale {
			op.Follower = s.Float64() < share
		}
	}
}

// maxAlso limits the additional keys of a multi-key operation.
const maxAlso = 16

// DrawMultiKey turns some operations into multi-key operations or scans.
func DrawMultiKey(p *plan.Plan, s *rand.Rand) {
	share := plan.Pick(s, 0, 0.1, 0.3)
	keys := p.Keys()
	for i := range p.Operations {
		op := &p.Operations[i]
		if s.Float64() >= share || op.Kind.Conditional() {
			continue
		}
		if op.Kind == history.Get && !op.Stale && s.IntN(4) == 0 {
			op.Scan = plan.Pick(s, 1, 2, 100)
			continue
		}
		for _, n := range s.Perm(len(keys)) {
			if keys[n] == op.Key || s.IntN(2) == 0 {
				continue
			}
			item := plan.Item{Kind: op.Kind, Key: keys[n]}
			if op.Kind != history.Get {
				item.Kind = plan.Pick(s, history.Put, history.Put, history.Erase)
			}
			if item.Kind == history.Put {
				item.Value = "v" + strconv.Itoa(i+1) + "-" + item.Key
			}
			op.Also = append(op.Also, item)
		}
	}
}

// validateItems validates the keys of a multi-key operation, and adds its values to the set.
func validateItems(op *plan.Operation, values map[string]bool) error {
	switch {
	case op.Scan < 0 || op.Scan > plan.MaxScanPage:
		return fmt.Errorf("the page size must be between 0 and %d, got %d", plan.MaxScanPage, op.Scan)
	case op.Scan > 0 && (op.Kind != history.Get || op.Stale || len(op.Also) > 0):
		return errors.New("a scan must be a linearizable get without further keys")
	case len(op.Also) > maxAlso:
		return fmt.Errorf("it has %d further keys, but at most %d are allowed", len(op.Also), maxAlso)
	}
	for i, item := range op.Also {
		writes := item.Kind == history.Put || item.Kind == history.Erase
		sameKey := func(other plan.Item) bool { return other.Key == item.Key }
		switch {
		case item.Key == "" || item.Key == op.Key || slices.ContainsFunc(op.Also[:i], sameKey):
			return fmt.Errorf("key %q is empty or appears twice", item.Key)
		case op.Kind == history.Get && item.Kind != history.Get, op.Kind != history.Get && !writes, op.Kind.Conditional():
			return fmt.Errorf("a %s cannot be combined with a %s", op.Kind, item.Kind)
		case item.Kind == history.Put && values[item.Value]:
			return fmt.Errorf("value %q is written twice: values must be unique", item.Value)
		}
		values[item.Value] = true
	}
	return nil
}

// drawManyKeys gives some plans many more keys. They are written together early on, so that Raft
// snapshots are large and slow to send, and half of the operations use them.
func drawManyKeys(p *plan.Plan, s *rand.Rand) {
	if s.IntN(8) != 0 {
		return
	}
	cold := make([]string, plan.Pick(s, 50, 100, 200))
	for i := range cold {
		cold[i] = fmt.Sprintf("c%d", i+1)
	}
	for i := range p.Operations {
		op := &p.Operations[i]
		if s.IntN(2) == 0 {
			op.Key = plan.Pick(s, cold...)
		}
		if op.Scan > 0 {
			op.Scan = max(op.Scan, len(cold)/4) // a page takes a round trip
		}
	}
	for i, keys := range slices.Collect(slices.Chunk(cold, 1+maxAlso)) {
		op := plan.Operation{
			At: plan.Between(s, 0, p.HealAt/2).Round(time.Microsecond), Client: 1 + s.IntN(p.Clients), Kind: history.Put, Key: keys[0], Value: fmt.Sprintf("f%d", i+1),
		}
		for _, key := range keys[1:] {
			op.Also = append(op.Also, plan.Item{Kind: history.Put, Key: key, Value: fmt.Sprintf("f%d-%s", i+1, key)})
		}
		p.Operations = append(p.Operations, op)
	}
	slices.SortStableFunc(p.Operations, func(a, b plan.Operation) int { return cmp.Compare(a.At, b.At) })
}
