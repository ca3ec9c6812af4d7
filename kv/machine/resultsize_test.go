package machine_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/machine"
)

// Goal: a command with too large a result gets StatusInvalid and changes nothing. Method: gets of 1
// MiB each, also of a value that the command puts, and failed conditions.
func TestResultsAreBounded(t *testing.T) {
	r := newRig(t, machine.DefaultLimits())
	value := bytes.Repeat([]byte("v"), machine.DefaultLimits().MaxValue)
	var gets, fails []kvop.Op
	for i := range 40 {
		key := fmt.Sprintf("k%d", i)
		r.do(put(0, 0, key, string(value)))
		gets = append(gets, kvop.Op{Kind: kvop.Get, Key: []byte(key)})
		fails = append(fails, kvop.Op{Kind: kvop.Put, Key: []byte(key), Value: value[:1], Cond: kvop.CondAbsent})
	}
	other := kvop.Op{Kind: kvop.Put, Key: []byte("other"), Value: []byte("x")}
	status := func(ops ...kvop.Op) machine.Status { return r.do(apply(0, 0, ops...)).Status }
	require.Equal(t, machine.StatusInvalid, status(append([]kvop.Op{other}, gets...)...))
	require.False(t, r.get("other").Found, "a rejected command has no effect")
	require.Equal(t, machine.StatusInvalid, status(fails...))
	require.Equal(t, machine.StatusOK, status(append([]kvop.Op{other}, gets[:32]...)...))
	require.Equal(t, machine.StatusConditionFailed, status(fails[:32]...))
	own := []kvop.Op{{Kind: kvop.Put, Key: []byte("new"), Value: value}}
	for range 33 {
		own = append(own, kvop.Op{Kind: kvop.Get, Key: []byte("new")})
	}
	require.Equal(t, machine.StatusInvalid, status(own...))
}
