package jepsen

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/checker/objects"
)

// transfer sets the accounts and the amount of a transfer.
//
// Accounts are identified by name, so that 3 and "3" are one account: the keys of a JSON object are
// strings even where a transfer has numbers.
func transfer(out *objects.Operation, value form) error {
	var from, to, amount bool
	if value.isMap() {
		for field, x := range value.entries() {
			switch field.name() {
			case "from":
				out.Value, from = x.name(), x != null
			case "to":
				out.To, to = x.name(), x != null
			case "amount":
				out.Number, amount = x.integer()
			}
		}
	}
	if !from || !to || !amount {
		return fmt.Errorf("the :value of a :transfer must be like {:from 0, :to 1, :amount 5}, with an integer amount, not %s", value)
	}
	return nil
}

// balances returns the accounts of a read: a map from account to balance or, in older tests, a
// vector of the balances of the accounts 0, 1 and so on.
func balances(value form) ([]objects.Account, error) {
	if value == null {
		return nil, nil
	}
	if !value.isMap() && !value.isVector() {
		return nil, fmt.Errorf("a read of a bank must return a map from accounts to balances, such as {0 10, 1 5}, not %s", value)
	}
	items := strings.Count(string(value), " ") + 1
	if value.isMap() {
		items /= 2
	}
	accounts := make([]objects.Account, 0, min(items, 1<<10))
	for rest := value.inside(); rest != ""; {
		var name, balance form
		if value.isMap() {
			name, rest = rest.cut()
		} else {
			name = form(strconv.Itoa(len(accounts)))
		}
		balance, rest = rest.cut()
		account := objects.Account{Name: name.name(), Missing: balance == null}
		if !account.Missing {
			var ok bool
			if account.Balance, ok = balance.integer(); !ok {
				return nil, fmt.Errorf("the balance of the account %s must be an integer or nil, not %s", name, balance)
			}
		}
		accounts = append(accounts, account)
	}
	return accounts, nil
}
