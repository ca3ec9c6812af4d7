package objects

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/checker/history"
)

// Model is a type of objects.
type Model string

// The models.
const (
	Counter Model = "counter"
	Set     Model = "set"
	Queue   Model = "queue"
	Lock    Model = "lock"
	List    Model = "list"
	// Bank is a set of accounts between which money is transferred.
	Bank Model = "bank"
	// Comments is a set whose reads may be stale, but must not show an insert without the inserts
	// that completed before it began.
	Comments Model = "comments"
	// String is a text that can be replaced, appended to and read. It is empty at first.
	String Model = "string"
)

// Models are all models.
var Models = []Model{Counter, Set, Queue, Lock, List, Bank, Comments, String}

// Action is what an operation does.
type Action string

// The actions, with their arguments and answers.
const (
	Add   Action = "add"   // counter: Number
	Count Action = "count" // counter: answers Number

	Insert   Action = "insert"   // set: Value
	Remove   Action = "remove"   // set: Value
	Contains Action = "contains" // set: Value; answers Yes
	Members  Action = "members"  // set: answers Values, in any order

	Enqueue Action = "enqueue" // queue: Value
	Dequeue Action = "dequeue" // queue: answers Value and Yes, or not Yes if the queue was empty
	Drain   Action = "drain"   // queue: dequeues until the queue is empty; answers Values, in any order

	Acquire Action = "acquire" // lock: Value is the owner; answers Yes, or not Yes if it was held
	Release Action = "release" // lock: Value is the owner

	Append Action = "append" // list, string: Value
	Read   Action = "read"   // list: answers Values

	Put Action = "put" // string: Value
	Get Action = "get" // string: answers Value

	Transfer Action = "transfer" // bank: moves Number from the account Value to the account To
	Balances Action = "balances" // bank: answers Accounts
)

// actions lists the operations of each model.
var actions = map[Model][]Action{
	Counter:  {Add, Count},
	Set:      {Insert, Remove, Contains, Members},
	Queue:    {Enqueue, Dequeue, Drain},
	Lock:     {Acquire, Release},
	List:     {Append, Read},
	Bank:     {Transfer, Balances},
	Comments: {Insert, Members},
	String:   {Put, Append, Get},
}

// Has reports whether objects of the model know an action.
func (m Model) Has(a Action) bool { return slices.Contains(actions[m], a) }

// Never is the Return of an operation that was not answered.
const Never int64 = math.MaxInt64

// Operation is one operation on an object.
type Operation struct {
	Client int
	// Object is the name of the counter, set, queue or other object.
	Object string
	Action Action
	// Call and Return are places in one order of events: those of all operations differ.
	Call, Return int64

	// Argument or answer, see Action.
	Number int64
	Value  string
	Values []string
	Yes    bool
	To     string
	// Accounts are the balances that a read of a bank returned.
	Accounts []Account

	// Final marks a read that the test made after the system had time to converge. Only eventual
	// consistency distinguishes final reads from other reads.
	Final bool
	// Position is where the operation is in its file, if it came from a file.
	Position history.Position
}

// Account is one balance in a read of a bank.
type Account struct {
	Name    string
	Balance int64
	// Missing is set if the read returned nil instead of a balance.
	Missing bool
}

// answered reports whether the answer is known.
func (o *Operation) answered() bool { return o.Return != Never }

// before reports whether the operation had ended when another one began.
func (o *Operation) before(other *Operation) bool { return o.Return < other.Call }

// String describes the operation and its answer.
func (o *Operation) String() string {
	var argument, answer string
	switch o.Action {
	case Add:
		argument = fmt.Sprint(o.Number)
	case Count:
		answer = fmt.Sprint(o.Number)
	case Members, Drain:
		answer = "[" + strings.Join(quoteAll(o.Values), " ") + "]"
	case Read:
		answer = "[" + strings.Join(quoteLast(o.Values), " ") + "]"
	case Get:
		answer = quoteEnds(o.Value)
	case Transfer:
		argument = fmt.Sprintf("%d from %s to %s", o.Number, quote(o.Value), quote(o.To))
	case Balances:
		answer = describeAccounts(o.Accounts)
	case Dequeue:
		answer = "empty"
		if o.Yes {
			answer = quote(o.Value)
		}
	default:
		argument = quote(o.Value)
	}
	switch {
	case o.Action == Contains:
		answer = fmt.Sprint(o.Yes)
	case o.Action == Acquire && !o.Yes:
		answer = "held already"
	}
	text := fmt.Sprintf("%s(%s)", o.Action, argument)
	switch {
	case !o.answered():
		return text + " without an answer"
	case answer != "":
		return text + " = " + answer
	}
	return text
}

// cited returns a reference such as " (operation :index 7)", which can follow a noun in a finding.
// It returns "" for an operation that did not come from a file.
func (o *Operation) cited() string {
	if ref := o.Position.String(); ref != "" {
		return " (operation " + ref + ")"
	}
	return ""
}

const (
	// maxShown is how much of a value texts show.
	maxShown = 40
	// maxListed is how many values or accounts of one read texts show.
	maxListed = 20
)

func quote(s string) string {
	if len(s) > maxShown {
		return fmt.Sprintf("%q… (%d bytes)", strings.ToValidUTF8(s[:maxShown], ""), len(s))
	}
	return fmt.Sprintf("%q", s)
}

// quoteEnds is like quote, but keeps the end of a long string, where the latest appends are.
func quoteEnds(s string) string {
	const head, tail = maxShown / 2, maxShown
	if len(s) <= head+tail {
		return fmt.Sprintf("%q", s)
	}
	return fmt.Sprintf("%q…%q (%d bytes)", strings.ToValidUTF8(s[:head], ""), strings.ToValidUTF8(s[len(s)-tail:], ""), len(s))
}

func quoteAll(values []string) []string {
	var out []string
	for i, v := range values {
		if i == maxListed {
			return append(out, fmt.Sprintf("and %d more", len(values)-maxListed))
		}
		out = append(out, quote(v))
	}
	return out
}

// quoteLast is like quoteAll, but keeps the end of a long list, where the latest appends are.
func quoteLast(values []string) []string {
	earlier := len(values) - maxListed
	if earlier <= 0 {
		return quoteAll(values)
	}
	return append([]string{fmt.Sprintf("%d more, then", earlier)}, quoteAll(values[earlier:])...)
}

func describeAccounts(accounts []Account) string {
	var out []string
	for i, a := range accounts {
		if i == maxListed {
			out = append(out, fmt.Sprintf("and %d more", len(accounts)-maxListed))
			break
		}
		balance := "nil"
		if !a.Missing {
			balance = fmt.Sprint(a.Balance)
		}
		out = append(out, quote(a.Name)+": "+balance)
	}
	return "{" + strings.Join(out, ", ") + "}"
}
