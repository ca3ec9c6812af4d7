// Package checker checks in a Go test whether a system keeps its consistency guarantees. The test
// records what its clients saw, and the package looks for an order of the operations that explains
// every response. By default each operation must take effect between its call and its response
// (linearizability, or strict serializability for transactions). The package works for any system,
// and its only dependency is Porcupine.
//
//	func TestStore(t *testing.T) {
//		h := checker.New(t)       // checked when the test ends
//		h.NotFound(sql.ErrNoRows) // how the store says that a key does not exist
//		var clients sync.WaitGroup
//		for c := range 8 { // concurrent clients, while you inject faults
//			clients.Go(func() {
//				put := h.Put("k", c)
//				put.Done(store.Put("k", c))
//				get := h.Get("k")
//				get.Saw(store.Get("k"))
//			})
//		}
//		clients.Wait()
//	}
//
// # Recording
//
// Begin an operation in the history before you call your system, and end it after the response.
// [History] has methods for keys (First, Put, Get, Delete, CompareAndSet), counters (Add, Count),
// sets (Insert, Remove, Contains, Members), queues (Enqueue, Dequeue, Drain), locks (Lock, Unlock),
// lists (Append, List), banks (Transfer, Balances) and transactions ([History.Begin]).
// [History.Do] takes any other Porcupine model, and [History.Consistency] selects a weaker level.
//
// Give each write a unique value. The check is then fast, finds the most violations, and explains
// them with a few operations.
//
// # Errors
//
// An error means that the operation may have taken effect, or may take effect later. The same holds
// for an operation whose end is never reported. Wrap errors that rule out an effect with
// [NotApplied], and name the errors that mean "not found" or "empty" with [History.NotFound].
//
// # Values
//
// Values are compared by their content at the time when they are recorded:
//
//   - Pointers are followed. A nil pointer, a nil []byte and a NULL of database/sql are nil, which
//     stands for "no value".
//   - Numbers are compared by value, whatever their type, including json.Number and the types of
//     math/big. Strings and byte slices are compared by their bytes, and 1 equals "1".
//   - A time.Time is compared by its instant, and an error by its message. A type without exported
//     fields that implements encoding.TextMarshaler, such as net.IP, is compared by that text,
//     and a struct with the methods Equal and String is compared by its string.
//   - Structs are compared by the names and values of all fields, except for the types of package
//     sync and the internal state of protocol buffers. Slices and maps are compared by their
//     elements, and a nil slice or map equals an empty one. Cycles must have the same shape.
//   - A string equals a value that fmt prints as that string, so time.Second equals "1s". Values
//     that print alike are still different, unless the history also has their text as a string.
//
// To compare values in another way, record a string or an ID in their place.
//
// # Failures
//
// A violation is reported with a timeline that shows the file and line of each operation, and with
// the path of an HTML picture. Pictures are written to the artifact directory under go test
// -artifacts, and otherwise to a new directory in os.TempDir.
//
// A test also fails if it proves nothing, because writes and failed reads are consistent with a
// store that loses everything. For each kind of object, some read must succeed after a write to the
// same object. It is fine if some objects are never read, or if a few have only failed reads.
// Acquiring a lock and a successful CompareAndSet count as reads.
//
// Finally, a test fails if the check cannot reach a verdict within its limits ([History.Timeout]).
//
// # Invariants
//
//	GOTEST-1  A history passes only if its successful reads verify its writes.
//	GOTEST-2  Equal values compare equal, and different values compare different.
//	GOTEST-3  A failure points at lines of the test, and its picture outlives the test.
//	GOTEST-4  A check ends within its time limit. A check without a verdict fails the test.
//	GOTEST-5  A level is applied to every recorded operation, or the test fails.
//
// # Related packages
//
// These packages implement the checks, and are also used by Holdfast's own tests:
//
//   - checker/history: what clients of a key-value store saw, and its file format;
//   - checker/linear: whether such a history is linearizable, with checker/zone as its fast path;
//   - checker/txn: whether its transactions satisfy an isolation level;
//   - checker/objects: the checks for counters, sets, queues, locks, lists and banks;
//   - checker/consistency: the names of the levels;
//   - checker/verdict: violations, evidence, and the rule that turns them into a verdict.
//
// None of these packages depends on the system under test. Histories are plain data, so that a bug
// in the store cannot hide itself. Every oracle and every rule has a test in which it
// fires, and a test in which it stays silent.
package checker
