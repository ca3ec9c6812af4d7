package plan

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Transaction is a transaction of a client. Its keys are only used by transactions. One with a
// single key, to read or to write, is sent as an ordinary operation.
type Transaction struct {
	At     time.Duration `json:"at"`
	Client int           `json:"client"`
	// Reads, Puts and Erases are its keys, each there once. Lists are keys that it reads, and adds
	// an element to.
	Reads  []string `json:"reads,omitempty"`
	Puts   []string `json:"puts,omitempty"`
	Erases []string `json:"erases,omitempty"`
	Lists  []string `json:"lists,omitempty"`
	// Value begins all values that it writes, and is unique in the plan.
	Value string `json:"value"`
	// First lets the client read first, and then write only if nothing of that has changed.
	// Otherwise everything is one request.
	First bool `json:"first,omitempty"`
	// Follower lets any replica answer its reads.
	Follower bool `json:"follower,omitempty"`
}

// Keys are those of the transaction.
func (t *Transaction) Keys() []string { return slices.Concat(t.Reads, t.Puts, t.Erases, t.Lists) }

// drawTransactions gives some plans transactions.
func (p *Plan) drawTransactions(s *rand.Rand) {
	if s.IntN(2) != 0 {
		return
	}
	count, registers, lists := pick(s, 8, 30, 80), 2+s.IntN(6), s.IntN(3)
	alone, first := pick(s, 0, 0.2, 0.5), pick(s, 0.1, 0.5)
	for i := range count {
		t := Transaction{
			At: min(p.HealAt, time.Duration(s.Int64N(int64(p.HealAt))).Round(time.Microsecond)), Client: 1 + s.IntN(p.Clients),
			Value: fmt.Sprintf("x%d", i+1), First: s.Float64() < first, Follower: s.IntN(3) == 0,
		}
		most := 2 + s.IntN(3)
		if s.Float64() < alone {
			most = 1
		}
		writes := s.IntN(4) != 0
		for _, n := range s.Perm(registers)[:min(most, registers)] {
			key := fmt.Sprintf("t%d", n+1)
			switch kind := s.IntN(8); {
			case !writes || kind < 3:
				t.Reads = append(t.Reads, key)
			case kind == 7:
				t.Erases = append(t.Erases, key)
			default:
				t.Puts = append(t.Puts, key)
			}
		}
		if most > 1 && lists > 0 && s.IntN(2) == 0 {
			if list := fmt.Sprintf("tl%d", 1+s.IntN(lists)); writes {
				t.Lists, t.First = append(t.Lists, list), true
			} else {
				t.Reads = append(t.Reads, list)
			}
		}
		p.Transactions = append(p.Transactions, t)
	}
	slices.SortStableFunc(p.Transactions, func(a, b Transaction) int { return cmp.Compare(a.At, b.At) })
}

// maxTxnKeys bounds the keys of a transaction.
const maxTxnKeys = 32

// checkTransactions checks the transactions, given the keys of the operations.
func (p *Plan) checkTransactions(others []string) error {
	values, lists := map[string]bool{}, map[string]bool{}
	for i := range p.Transactions {
		for _, key := range p.Transactions[i].Lists {
			lists[key] = true
		}
	}
	for i := range p.Transactions {
		t := &p.Transactions[i]
		keys := t.Keys()
		err := error(nil)
		switch {
		case t.Client < 1 || t.Client > p.Clients:
			err = fmt.Errorf("client %d is not one of 1 to %d", t.Client, p.Clients)
		case t.Value == "" || strings.Contains(t.Value, ",") || values[t.Value]:
			err = fmt.Errorf("value %q is empty, has a comma, or is there twice", t.Value)
		case len(keys) == 0 || len(keys) > maxTxnKeys:
			err = fmt.Errorf("it has %d keys, allowed are 1 to %d", len(keys), maxTxnKeys)
		case len(t.Lists) > 0 && !t.First:
			err = errors.New("whoever adds to a list must read it first")
		case slices.ContainsFunc(slices.Concat(t.Puts, t.Erases), func(key string) bool { return lists[key] }):
			err = errors.New("a list can only be read and added to")
		case t.At < 0 || i > 0 && t.At < p.Transactions[i-1].At:
			err = errors.New("it is out of order in time")
		}
		seen := map[string]bool{}
		for _, key := range keys {
			if key == "" || seen[key] || slices.Contains(others, key) {
				err = fmt.Errorf("key %q is empty, there twice, or something else uses it", key)
			}
			seen[key] = true
		}
		if err != nil {
			return fmt.Errorf("plan: transaction %d: %w", i, err)
		}
		values[t.Value] = true
	}
	return nil
}
