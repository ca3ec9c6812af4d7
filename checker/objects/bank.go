package objects

import (
	"cmp"
	"fmt"
	"math/big"
	"math/bits"
	"slices"
)

const (
	// bankVoters is the number of early reads that determine the total, if no read completed before
	// the first transfer began.
	bankVoters = 15
	// bankTransfersShown is the maximum number of transfers in a finding.
	bankTransfersShown = 10
)

// checkBank checks each read of a bank by itself, as Jepsen's bank workload does. A read must have
// a balance for each account that it shows, the balances must add up to the total, and none may be
// negative unless the options allow it. These rules hold under snapshot isolation, however stale a
// snapshot is.
//
// Some workloads create an account with the first transfer to it, and delete it when it is empty. A
// read may therefore omit an account that a transfer names, which then counts as empty. All other
// accounts must be in every read.
func checkBank(c *checking, ops []*Operation) decision {
	b := newBank(ops, c.NegativeBalances)
	if c.Total != nil {
		b.total = bankSum{}.plus(*c.Total)
	} else {
		b.inferTotal()
	}
	var first *Operation
	wrong := 0
	for _, read := range b.reads {
		if b.flawOf(read).kind != bankSound {
			first = cmp.Or(first, read)
			wrong++
		}
	}
	if first == nil {
		return decision{}
	}
	flaw, witness := b.explain(first)
	core := append(b.transfersAround(first), first)
	if witness != nil {
		core = append(core, witness)
	}
	if wrong == 1 {
		return violation(fmt.Sprintf("1 of %d reads is wrong: the read%s %s", len(b.reads), first.cited(), flaw), core...)
	}
	return violation(fmt.Sprintf("%d of %d reads are wrong: the first of them%s %s", wrong, len(b.reads), first.cited(), flaw), core...)
}

// bank is what the reads of a bank are compared with.
type bank struct {
	// reads are the answered reads, sorted by Return. transfers are sorted by Call.
	reads, transfers []*Operation
	overdraft        bool
	accounts         map[string]*bankAccount
	// required are the names of the accounts that every read must show, sorted.
	required []string
	total    bankSum
	// reference is the read from which the total was taken, or nil if the options give the total.
	reference *Operation
	// visit is increased for each pass over the accounts of a read.
	visit int
}

type bankAccount struct {
	// transferred is set if a transfer names the account.
	transferred bool
	// reads is the number of reads that show the account.
	reads int
	// visit is the value of bank.visit when the account was last seen.
	visit int
}

func newBank(ops []*Operation, overdraft bool) *bank {
	b := &bank{overdraft: overdraft, accounts: map[string]*bankAccount{}}
	for _, o := range ops {
		switch {
		case o.Action == Transfer:
			b.transfers = append(b.transfers, o)
			b.account(o.Value).transferred, b.account(o.To).transferred = true, true
		case o.answered():
			b.reads = append(b.reads, o)
			b.visit++
			for _, shown := range o.Accounts {
				if a := b.account(shown.Name); a.visit != b.visit {
					a.visit = b.visit
					a.reads++
				}
			}
		}
	}
	slices.SortStableFunc(b.reads, func(x, y *Operation) int { return cmp.Compare(x.Return, y.Return) })
	for name, a := range b.accounts {
		if !a.transferred && b.exists(a) {
			b.required = append(b.required, name)
		}
	}
	slices.Sort(b.required)
	return b
}

func (b *bank) account(name string) *bankAccount {
	a := b.accounts[name]
	if a == nil {
		a = &bankAccount{}
		b.accounts[name] = a
	}
	return a
}

// exists reports whether reads may show an account. If the reads disagree about an account that no
// transfer names, the minority is blamed.
func (b *bank) exists(a *bankAccount) bool { return a.transferred || 2*a.reads >= len(b.reads) }

// inferTotal takes the total from the earliest reads. A majority of all reads would be a poor
// guide, since a lost update changes the total permanently. The reads that completed before any
// transfer began are the best evidence. Without such a read, several reads vote, so that one skewed
// read does not put the blame on all others.
func (b *bank) inferTotal() {
	var voters []*Operation
	untouched := func(read *Operation) bool { return len(b.transfers) == 0 || read.before(b.transfers[0]) }
	for _, read := range b.reads {
		if len(voters) > 0 && !untouched(read) && (untouched(voters[0]) || len(voters) == bankVoters) {
			break
		}
		// An empty read is what a client sees before the accounts are set up.
		if len(read.Accounts) > 0 && b.accountsFlaw(read).kind == bankSound {
			voters = append(voters, read)
		}
	}
	votes := map[bankSum]int{}
	for _, read := range voters {
		votes[bankTotal(read)]++
	}
	for _, read := range voters {
		if total := bankTotal(read); b.reference == nil || votes[total] > votes[b.total] {
			b.total, b.reference = total, read
		}
	}
}

// bankFlaw is the first rule that a read breaks, and the account that the rule is about.
type bankFlaw struct {
	kind    bankFlawKind
	account Account
}

type bankFlawKind int

const (
	bankSound bankFlawKind = iota
	bankUnexpectedAccount
	bankRepeatedAccount
	bankNilBalance
	bankOmittedAccount
	bankWrongTotal
	bankNegativeBalance
)

func (b *bank) flawOf(read *Operation) bankFlaw {
	if flaw := b.accountsFlaw(read); flaw.kind != bankSound {
		return flaw
	}
	if bankTotal(read) != b.total {
		return bankFlaw{kind: bankWrongTotal}
	}
	for _, a := range read.Accounts {
		if a.Balance < 0 && !b.overdraft {
			return bankFlaw{bankNegativeBalance, a}
		}
	}
	return bankFlaw{}
}

// accountsFlaw checks that a read has the right accounts, each with a balance.
func (b *bank) accountsFlaw(read *Operation) bankFlaw {
	b.visit++
	for _, shown := range read.Accounts {
		a := b.accounts[shown.Name]
		switch {
		case !b.exists(a):
			return bankFlaw{bankUnexpectedAccount, shown}
		case a.visit == b.visit:
			return bankFlaw{bankRepeatedAccount, shown}
		case shown.Missing:
			return bankFlaw{bankNilBalance, shown}
		}
		a.visit = b.visit
	}
	for _, name := range b.required {
		if b.accounts[name].visit != b.visit {
			return bankFlaw{bankOmittedAccount, Account{Name: name}}
		}
	}
	return bankFlaw{}
}

// explain returns the predicate of a sentence about a wrong read. The witness is another read that
// disagrees with it, or nil if the read is wrong by itself.
func (b *bank) explain(read *Operation) (flaw string, witness *Operation) {
	f := b.flawOf(read)
	name := quote(f.account.Name)
	firstRead := func(shows bool) *Operation {
		return b.reads[slices.IndexFunc(b.reads, func(r *Operation) bool {
			return shows == slices.ContainsFunc(r.Accounts, func(a Account) bool { return a.Name == f.account.Name })
		})]
	}
	switch f.kind {
	case bankUnexpectedAccount:
		return fmt.Sprintf("shows account %s, which most reads lack and no transfer names", name), firstRead(false)
	case bankRepeatedAccount:
		return fmt.Sprintf("shows account %s twice", name), nil
	case bankNilBalance:
		return fmt.Sprintf("shows nil as the balance of account %s", name), nil
	case bankOmittedAccount:
		return fmt.Sprintf("lacks account %s, which other reads show", name), firstRead(true)
	case bankNegativeBalance:
		return fmt.Sprintf("shows a negative balance of %d in account %s", f.account.Balance, name), nil
	}
	flaw = fmt.Sprintf("shows a total of %v instead of %v", bankTotal(read), b.total)
	if b.reference != nil {
		flaw += ", the total that another read" + b.reference.cited() + " shows"
	}
	return flaw, b.reference
}

// transfersAround returns the transfers that can explain a wrong read. Read skew comes from the
// transfers that overlap the read, and a lost update from those shortly before it. A transfer
// without an answer overlaps all later reads, so only the latest of these are of interest.
func (b *bank) transfersAround(read *Operation) []*Operation {
	var overlapping, earlier, unknown []*Operation
	for _, t := range slices.Backward(b.transfers) {
		switch {
		case read.before(t):
		case !t.answered():
			unknown = append(unknown, t)
		case t.before(read):
			earlier = append(earlier, t)
		default:
			overlapping = append(overlapping, t)
		}
	}
	around := slices.Concat(overlapping, earlier[:min(len(earlier), 3)], unknown[:min(len(unknown), 2)])
	return around[:min(len(around), bankTransfersShown)]
}

// bankSum is a signed integer of 128 bits, in which the balances of a read cannot overflow.
type bankSum struct {
	high int64
	low  uint64
}

func bankTotal(read *Operation) (sum bankSum) {
	for _, a := range read.Accounts {
		sum = sum.plus(a.Balance)
	}
	return sum
}

func (s bankSum) plus(n int64) bankSum {
	low, carry := bits.Add64(s.low, uint64(n), 0)
	return bankSum{high: s.high + n>>63 + int64(carry), low: low}
}

func (s bankSum) String() string {
	n := big.NewInt(s.high)
	return n.Lsh(n, 64).Add(n, new(big.Int).SetUint64(s.low)).String()
}
