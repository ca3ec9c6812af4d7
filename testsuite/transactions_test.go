package testsuite_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/testsuite/sim/workload/transactions"
)

// Goal: interactive transactions stay serializable when they conflict, because they validate their
// reads and retry (CORE-27). Method: one client overwrites keys in several partitions, while
// another reads them and appends to a list.
func TestInteractiveTransactionsValidateAndRetry(t *testing.T) {
	p := basePlan()
	p.HealAt = 6 * time.Second
	p.Sharding = shardingOf(4, false)
	keys := []string{"t1", "t2", "t3", "t4"}
	for i := range 100 {
		at := 3*time.Second + time.Duration(i)*25*time.Millisecond
		reader := transactions.Transaction{
			At: at + time.Duration(i%10)*time.Millisecond/2, Client: 2, Reads: keys, Value: fmt.Sprint("r", i), Interactive: true,
		}
		if i%4 == 0 {
			reader.Lists = []string{"list"}
		}
		transactions.Workload.Add(p, transactions.Transaction{At: at, Client: 1, Puts: keys, Value: fmt.Sprint("w", i)}, reader)
	}
	v := mustPass(t, p).Verdict
	require.Positive(t, v.Evidence.Count("transactions retried"))
	require.Positive(t, v.Evidence.Count("transaction reads validated"))
}
