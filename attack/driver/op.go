package driver

// Kind is the kind of an operation.
type Kind string

// The operations, grouped by the workload that issues them.
const (
	// Read returns the value of a register in Result.Value, and sets Result.Found if it has one.
	Read Kind = "read"
	// Write sets a register to Op.Value.
	Write Kind = "write"
	// CAS sets a register to Op.Value if its value is Op.From, and then sets Result.Applied. A
	// different or missing value is a result, not an error.
	CAS Kind = "cas"

	// Insert adds Op.Value to a set.
	Insert Kind = "insert"
	// Members returns the elements of a set in Result.Values, in any order.
	Members Kind = "members"

	// Add adds Op.Delta to a counter, which starts at 0.
	Add Kind = "add"
	// Count returns the value of a counter in Result.Count.
	Count Kind = "count"

	// Enqueue adds Op.Value to the end of a queue.
	Enqueue Kind = "enqueue"
	// Dequeue removes the first value of a queue. It returns that value in Result.Value and sets
	// Result.Found, unless the queue is empty. It does not wait for a value.
	Dequeue Kind = "dequeue"

	// Txn executes Op.Steps as one transaction, and returns them in Result.Steps with the results
	// of their reads.
	Txn Kind = "txn"

	// Acquire takes a lock, and then sets Result.Applied, and Result.Token if the lock has fencing
	// tokens. It may wait for the lock. A lock that another client holds is a result, not an error.
	Acquire Kind = "acquire"
	// Release releases the lock that this client acquired, or may have acquired.
	Release Kind = "release"
)

// Op is an operation that a workload asks a Client to perform.
type Op struct {
	Kind Kind
	// Key names the register, set, counter, queue or lock. It consists of ASCII letters, digits and
	// hyphens. A transaction has its keys in Steps.
	Key string
	// Value and From are decimal integers. A workload never writes the same value twice.
	Value, From string
	Delta       int64
	Steps       []Step
	// Custom is the request of a Kind that this package does not define.
	Custom any
	// Writes is set if an operation of such a Kind may change what later operations return.
	Writes bool
}

// StepKind is the kind of one step of a transaction.
type StepKind string

// The steps of transactions. Their names are those of Jepsen's histories.
const (
	// StepRead reads a list, or a register.
	StepRead StepKind = "r"
	// StepAppend adds Step.Value to the end of a list.
	StepAppend StepKind = "append"
	// StepWrite sets a register to Step.Value.
	StepWrite StepKind = "w"
)

// Step is one step of a transaction.
type Step struct {
	Kind StepKind
	Key  string
	// Value is the value to append or write.
	Value string
	// Values is the result of a read: the elements of a list, or the one value of a register. It
	// is empty if the key does not exist.
	Values []string
}

// Result is the response to an operation. The Kind says which fields are used. Values are passed
// on as the server returned them, even if they are not integers, so that the checker sees damage.
type Result struct {
	Found   bool
	Value   string
	Applied bool
	Values  []string
	Count   int64
	Steps   []Step
	// Token is a fencing token, which grows with each acquisition of a lock, or 0 if there is none.
	Token int64
	// Custom is the response to Op.Custom.
	Custom any

	// Node is the ID of the node that has answered, or 0 for the client's own node. A client that
	// follows redirects sets it, even together with an error.
	Node int
	// Shard is ignored.
	//
	// Deprecated: A run follows the failovers of each key by Node.
	Shard int
}
