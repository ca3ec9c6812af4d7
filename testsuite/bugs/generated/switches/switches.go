package switches

import (
	"cmp"
	"fmt"
	"os"
	"reflect"
	"strconv"
	"sync/atomic"
)

// The environment variables of a program with mutants.
const (
	// StateVariable has a character for each switch, which is 1 if the switch is on.
	StateVariable = "MUTANTS_ON"
	// ReachedVariable names an existing file. The number of each switch that is reached is appended
	// to it as a line.
	ReachedVariable = "MUTANTS_REACHED"
	// CPUVariable is the number of seconds of CPU time after which the process is killed.
	CPUVariable = "MUTANTS_CPU_SECONDS"
)

var (
	state   = os.Getenv(StateVariable)
	reached = make([]atomic.Bool, len(state))
	record  *os.File
)

func init() {
	if state == "" {
		return
	}
	var err error
	if record, err = os.OpenFile(os.Getenv(ReachedVariable), os.O_WRONLY|os.O_APPEND, 0); err != nil {
		panic(err)
	}
	if seconds, err := strconv.ParseUint(os.Getenv(CPUVariable), 10, 32); err == nil {
		limitResources(seconds)
	}
}

// On reports whether a switch is on, and records that it was reached.
func On(i int) bool {
	if !reached[i].Load() && !reached[i].Swap(true) {
		fmt.Fprintln(record, i)
	}
	return state[i] == '1'
}

// Less is a < b, or a <= b if the switch is on.
func Less[T cmp.Ordered](i int, a, b T) bool { return a < b || a == b && On(i) }

// Greater is a > b, or a >= b if the switch is on.
func Greater[T cmp.Ordered](i int, a, b T) bool { return a > b || a == b && On(i) }

// Omit returns the value, or the zero value if the switch is on.
func Omit[T any](i int, value T) (zero T) {
	if !isZero(reflect.ValueOf(&value).Elem()) && On(i) {
		return zero
	}
	return value
}

func isZero(v reflect.Value) bool { return v.IsZero() || v.Kind() == reflect.Slice && v.Len() == 0 }
