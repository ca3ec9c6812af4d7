package objects_test

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/objects"
)

// bankBug is what a simulated bank does wrong.
type bankBug int

const (
	// bankCorrect commits transfers atomically, and serves reads from snapshots that may be stale.
	bankCorrect bankBug = iota
	// bankReadSkew reads one account after the other from the current state.
	bankReadSkew
	// bankLostUpdate writes balances that it computed from an earlier snapshot.
	bankLostUpdate
	// bankOverdraft checks the funds in an earlier snapshot.
	bankOverdraft
)

// bankHistory runs a bank with 8 accounts and a total of 80. If the funds do not suffice, a
// transfer moves as much as there is.
func bankHistory(r *rand.Rand, run storeRun, bug bankBug) []objects.Operation {
	var current []objects.Account
	for i := range 8 {
		current = append(current, objects.Account{Name: strconv.Itoa(i), Balance: 10})
	}
	versions := [][]objects.Account{current}
	snapshots := map[*objects.Operation][]objects.Account{}
	run.request = func(int) objects.Operation {
		if r.IntN(2) == 0 {
			return objects.Operation{Action: objects.Balances}
		}
		from := r.IntN(8)
		return objects.Operation{Action: objects.Transfer, Value: current[from].Name, To: current[(from+1+r.IntN(7))%8].Name, Number: 1 + r.Int64N(10)}
	}
	run.step = func(o *objects.Operation, n int) bool {
		switch {
		case o.Action == objects.Balances && bug == bankReadSkew:
			o.Accounts = append(o.Accounts, current[n])
			return len(o.Accounts) == len(current)
		case o.Action == objects.Balances:
			o.Accounts = versions[max(0, len(versions)-1-r.IntN(5))]
			return true
		case n == 0:
			snapshots[o] = current
			return false
		}
		from, to := o.Value[0]-'0', o.To[0]-'0'
		funds, base := current, current
		if bug == bankOverdraft || bug == bankLostUpdate {
			funds = snapshots[o]
		}
		if bug == bankLostUpdate {
			base = snapshots[o]
		}
		delete(snapshots, o)
		o.Number, current = max(0, min(o.Number, funds[from].Balance)), slices.Clone(current)
		current[from].Balance, current[to].Balance = base[from].Balance-o.Number, base[to].Balance+o.Number
		versions = append(versions, current)
		return true
	}
	return run.history(r)
}

// Goal: a bank with snapshot isolation passes, and each bug is found, with or without a given
// total. Method: simulated banks with stale snapshots and unknown outcomes.
func TestBankAgainstStores(t *testing.T) {
	total := int64(80)
	for seed := range 10 * *storeRunScale {
		for bug, want := range map[bankBug]string{bankCorrect: "", bankReadSkew: "total", bankLostUpdate: "total", bankOverdraft: "negative"} {
			ops := bankHistory(rand.New(rand.NewPCG(uint64(seed), 3)), storeRun{clients: 8, operations: 500, unknown: 0.05}, bug)
			for _, o := range []objects.Options{{}, {Total: &total}} {
				f := storeFinding(t, objects.Bank, ops, o)
				require.Equal(t, want == "", f == nil, "seed %d, bug %d", seed, bug)
				if f != nil {
					require.Contains(t, f.Why, want)
					require.LessOrEqual(t, len(f.Operations), 12)
				}
			}
			if bug == bankOverdraft {
				require.Nil(t, storeFinding(t, objects.Bank, ops, objects.Options{NegativeBalances: true}))
			}
		}
	}
}

// Goal: exactly the reads that break a rule are counted. Method: random changes to the reads of a
// correct bank, some so large that an int64 sum overflows, against the rules in big integers.
func TestBankAgreesWithItsDefinition(t *testing.T) {
	total, violations := int64(80), 0
	for seed := range 300 * *storeRunScale {
		r := rand.New(rand.NewPCG(uint64(seed), 4))
		ops := bankHistory(r, storeRun{clients: 3, operations: 12, unknown: 0.2}, bankCorrect)
		options := objects.Options{Total: &total, NegativeBalances: r.IntN(2) == 0}
		reads, wrong := 0, 0
		for i := range ops {
			o := &ops[i]
			if o.Action != objects.Balances || o.Return == objects.Never {
				continue
			}
			o.Accounts = slices.Clone(o.Accounts)
			if r.IntN(4) == 0 {
				change := []int64{1, 20, math.MinInt64}[r.IntN(3)]
				o.Accounts[0].Balance += change
				o.Accounts[1].Balance -= change * r.Int64N(2)
				o.Accounts[2].Missing = r.IntN(4) == 0
			}
			sum, broken := new(big.Int), false
			for _, a := range o.Accounts {
				sum.Add(sum, big.NewInt(a.Balance))
				broken = broken || a.Missing || a.Balance < 0 && !options.NegativeBalances
			}
			reads++
			if broken || sum.Cmp(big.NewInt(total)) != 0 {
				wrong++
			}
		}
		f := storeFinding(t, objects.Bank, ops, options)
		require.Equal(t, wrong == 0, f == nil, "seed %d", seed)
		if f != nil {
			violations++
			require.Regexp(t, fmt.Sprintf("^%d of %d reads", wrong, reads), f.Why)
		}
	}
	require.Greater(t, violations, 100)
}

// Goal: a finding about a bank blames the right read, and shows the transfers around it. Method:
// one history for each rule, and for each way to infer the total.
func TestBankFindings(t *testing.T) {
	move := objects.Operation{Action: objects.Transfer, Value: "0", To: "1", Number: 5}
	read := func(balances ...int64) objects.Operation {
		o := objects.Operation{Action: objects.Balances}
		for i, b := range balances {
			o.Accounts = append(o.Accounts, objects.Account{Name: strconv.Itoa(i), Balance: b})
		}
		return o
	}
	withNil, twice, hundred := read(5, 0), read(5, 5), int64(100)
	withNil.Accounts[1].Missing, twice.Accounts[1].Name = true, "0"
	type ops = []objects.Operation
	const one = "1 of 3 reads is wrong: the read (operation :index 1) "
	storeCases(t, objects.Bank, map[string]storeCase{
		"account created by a transfer": {ops: ops{read(10), move, read(5, 5)}},
		"no reads":                      {ops: ops{move}},
		"lost update outvotes the first read": {
			ops: ops{read(5, 5), move, read(5, 10), read(5, 10)}, core: []int64{0, 1, 2},
			why: "2 of 3 reads are wrong: the first of them (operation :index 2) shows a total of 15 instead of 10, the total that another read (operation :index 0) shows",
		},
		"first read is skewed": {
			ops: ops{storeDuring(1, 26, move), read(5, 10), read(0, 10), read(0, 10), move}, core: []int64{0, 1, 2},
			why: one + "shows a total of 15 instead of 10, the total that another read (operation :index 2) shows",
		},
		"first read is empty": {
			ops: ops{read(), move, read(5, 5)}, core: []int64{0, 2},
			why: "1 of 2 reads is wrong: the read (operation :index 0) shows a total of 0 instead of 10, the total that another read (operation :index 2) shows",
		},
		"given total": {
			ops: ops{read(5, 5)}, options: objects.Options{Total: &hundred}, core: []int64{0},
			why: "1 of 1 reads is wrong: the read (operation :index 0) shows a total of 10 instead of 100",
		},
		"overflow": {
			ops: ops{read(0, 0, 0), read(math.MaxInt64, math.MaxInt64, 2), read(0, 0, 0)}, core: []int64{0, 1},
			why: one + "shows a total of 18446744073709551616 instead of 0, the total that another read (operation :index 0) shows",
		},
		"negative": {ops: ops{read(5, 5), read(11, -1), read(5, 5)}, core: []int64{1}, why: one + `shows a negative balance of -1 in account "1"`},
		"nil":      {ops: ops{read(5, 0), withNil, read(5, 0)}, core: []int64{1}, why: one + `shows nil as the balance of account "1"`},
		"twice":    {ops: ops{read(5, 5), twice, read(5, 5)}, core: []int64{1}, why: one + `shows account "0" twice`},
		"omitted":  {ops: ops{read(5, 0), read(5), read(5, 0)}, core: []int64{0, 1}, why: one + `lacks account "1", which other reads show`},
		"unexpected": {
			ops: ops{read(5), read(5, 0), read(5)}, core: []int64{0, 1},
			why: one + `shows account "1", which most reads lack and no transfer names`,
		},
	})
}

// BenchmarkMillionBank checks a million operations of 32 clients on 8 accounts, 1 % of them without
// an answer.
func BenchmarkMillionBank(b *testing.B) {
	storeBenchmark(b, objects.Bank, bankHistory(rand.New(rand.NewPCG(1, 3)), storeRun{clients: 32, operations: 1_000_000, unknown: 0.01}, bankCorrect))
}
