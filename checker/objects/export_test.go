package objects

import (
	"context"

	"github.com/holdfastdb/holdfast/checker/budget"
)

// SearchAlone decides one object with Porcupine, without any rule or fast algorithm. It takes an
// object with a Put or a Get for a string.
func SearchAlone(ops []Operation, steps int) (legal, decided bool) {
	m := List
	all := make([]*Operation, len(ops))
	for i := range ops {
		all[i] = &ops[i]
		if ops[i].Action == Put || ops[i].Action == Get {
			m = String
		}
	}
	return searchOrder(m, all, budget.New(context.Background(), int64(steps), 0, nil))
}
