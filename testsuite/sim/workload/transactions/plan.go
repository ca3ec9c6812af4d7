package transactions

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// Transaction is a transaction of a shared client. Its keys are used only by transactions. A
// transaction that reads or writes a single key is sent as an ordinary operation.
type Transaction struct {
	At     time.Duration `json:"at"`
	Client int           `json:"client"`
	// Reads, Puts, Deletes and Lists are the keys, each of which appears once. The transaction
	// reads each list and appends an element to it.
	Reads   []string `json:"reads,omitempty"`
	Puts    []string `json:"puts,omitempty"`
	Deletes []string `json:"erases,omitempty"`
	Lists   []string `json:"lists,omitempty"`
	// Value is the prefix of all values that the transaction writes. It is unique in the plan.
	Value string `json:"value"`
	// Interactive makes the client read first, and then commit only if nothing that it read has
	// changed. After a conflict it retries. Otherwise the whole transaction is one request.
	Interactive bool `json:"first,omitempty"`
	// Follower allows any replica to serve the reads.
	Follower bool `json:"follower,omitempty"`
	// Rivals is the number of callers that keep writing the keys in Reads until the transaction has
	// ended. It requires Interactive, and only the simulation has rivals.
	Rivals int `json:"rivals,omitempty"`
}

// Keys returns all keys of the transaction.
func (t *Transaction) Keys() []string { return slices.Concat(t.Reads, t.Puts, t.Deletes, t.Lists) }

// reads returns the keys that the transaction reads, including the lists.
func (t *Transaction) reads() []string { return slices.Concat(t.Reads, t.Lists) }

// writes reports whether the transaction writes any key.
func (t *Transaction) writes() bool { return len(t.Puts)+len(t.Deletes)+len(t.Lists) > 0 }

// Workload is the workload of transactions.
var Workload = definition{plan.Section[Transaction]{
	Field: "transactions", Noun: "transaction", Scheduled: true,
	At:     func(t *Transaction) *time.Duration { return &t.At },
	Client: func(t *Transaction) *int { return &t.Client },
	Unshare: func(t *Transaction) {
		t.Reads, t.Puts, t.Deletes, t.Lists = slices.Clone(t.Reads), slices.Clone(t.Puts), slices.Clone(t.Deletes), slices.Clone(t.Lists)
	},
}}

type definition struct{ plan.Section[Transaction] }

func (definition) Name() string { return "transactions" }

func (definition) Stage() plan.Stage { return plan.AfterFaults }

func (w definition) Draw(p *plan.Plan) {
	s := netsim.NewStream(p.Seed, "plan/transactions")
	if s.IntN(2) != 0 {
		return
	}
	count, registers, lists := plan.Pick(s, 8, 30, 80), 2+s.IntN(6), s.IntN(3)
	singleKey, interactive := plan.Pick(s, 0, 0.2, 0.5), plan.Pick(s, 0.1, 0.5)
	var all []Transaction
	for i := range count {
		t := Transaction{
			At: min(p.HealAt, time.Duration(s.Int64N(int64(p.HealAt))).Round(time.Microsecond)), Client: 1 + s.IntN(p.Clients),
			Value: fmt.Sprintf("x%d", i+1), Interactive: s.Float64() < interactive, Follower: s.IntN(3) == 0,
		}
		most := 2 + s.IntN(3)
		if s.Float64() < singleKey {
			most = 1
		}
		writes := s.IntN(4) != 0
		for _, n := range s.Perm(registers)[:min(most, registers)] {
			key := fmt.Sprintf("t%d", n+1)
			switch kind := s.IntN(8); {
			case !writes || kind < 3:
				t.Reads = append(t.Reads, key)
			case kind == 7:
				t.Deletes = append(t.Deletes, key)
			default:
				t.Puts = append(t.Puts, key)
			}
		}
		if most > 1 && lists > 0 && s.IntN(2) == 0 {
			if list := fmt.Sprintf("tl%d", 1+s.IntN(lists)); writes {
				t.Lists, t.Interactive = append(t.Lists, list), true
			} else {
				t.Reads = append(t.Reads, list)
			}
		}
		all = append(all, t)
	}
	drawRivals(p, all)
	w.Add(p, all...)
}

// drawRivals gives rivals to a few transactions, which start at the same time in half of the plans
// so that they also compete with each other.
func drawRivals(p *plan.Plan, all []Transaction) {
	s := netsim.NewStream(p.Seed, "plan/transactions/rivals")
	count, together := plan.Pick(s, 0, 2, 3, 5), s.IntN(2) == 0
	var first *Transaction
	for i := 0; i < len(all) && count > 0; i++ {
		if t := &all[i]; len(t.Reads) > 0 && !slices.ContainsFunc(t.Reads, isDrawnList) {
			first = cmp.Or(first, t)
			if together {
				t.At = first.At
			}
			t.Interactive, t.Rivals = true, 1+s.IntN(maxRivals)
			count--
		}
	}
}

func isDrawnList(key string) bool { return strings.HasPrefix(key, "tl") }

// maxRivals limits the rivals of a transaction.
const maxRivals = 4

// maxKeys limits the keys of a transaction.
const maxKeys = 32

func (w definition) Validate(p *plan.Plan) error {
	values, lists, registers := map[string]bool{}, w.lists(p), p.Keys()
	for i, t := range w.Of(p) {
		keys := t.Keys()
		switch {
		case t.Value == "" || strings.Contains(t.Value, ",") || values[t.Value]:
			return w.Errorf(i, "value %q is empty, contains a comma, or is used twice", t.Value)
		case len(keys) == 0 || len(keys) > maxKeys:
			return w.Errorf(i, "it must have 1 to %d keys, got %d", maxKeys, len(keys))
		case len(t.Lists) > 0 && !t.Interactive:
			return w.Errorf(i, "it appends to a list, so it must read first")
		case slices.ContainsFunc(slices.Concat(t.Puts, t.Deletes), func(key string) bool { return lists[key] }):
			return w.Errorf(i, "a list can only be read and appended to")
		case t.Rivals < 0 || t.Rivals > maxRivals:
			return w.Errorf(i, "it must have 0 to %d rivals, got %d", maxRivals, t.Rivals)
		case t.Rivals > 0 && (!t.Interactive || len(t.Reads) == 0 || slices.ContainsFunc(t.Reads, func(key string) bool { return lists[key] })):
			return w.Errorf(i, "it has rivals, so it must first read keys that are not lists")
		}
		for n, key := range keys {
			if key == "" || slices.Contains(keys[:n], key) || slices.Contains(registers, key) {
				return w.Errorf(i, "key %q is empty, appears twice, or is also used by operations", key)
			}
		}
		values[t.Value] = true
	}
	return nil
}

// lists returns the set of keys that are used as lists.
func (w definition) lists(p *plan.Plan) map[string]bool {
	lists := map[string]bool{}
	for _, t := range w.Of(p) {
		for _, key := range t.Lists {
			lists[key] = true
		}
	}
	return lists
}

// Prefix implements plan.Prefixer.
func (w definition) Prefix(p *plan.Plan, prefix string) {
	for _, t := range w.Of(p) {
		for _, keys := range [][]string{t.Reads, t.Puts, t.Deletes, t.Lists} {
			for i := range keys {
				keys[i] = prefix + keys[i]
			}
		}
	}
}

// RecoveryTime implements plan.RecoveryExtender. A transaction takes several log entries, and
// retries may have put several copies of each into the log.
func (w definition) RecoveryTime(p *plan.Plan) time.Duration {
	const copies, entries = 4, 4
	count := w.Len(p)
	for _, t := range w.Of(p) {
		count += t.Rivals
	}
	return copies * entries * time.Duration(count) * p.Disk.ApplyJitter
}
