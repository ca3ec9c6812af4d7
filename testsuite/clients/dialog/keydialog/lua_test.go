package keydialog

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/holdfastdb/holdfast/internal/testsize"
	"github.com/holdfastdb/holdfast/kv/lua"
	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// Goal: drawn expressions have their values, so that none fails a rare run. Method: many more of
// them than a run has, without a node.
func TestLuaExpressionsHaveTheirValues(t *testing.T) {
	g := luaGenerator{&dialog.Session{Rand: rand.New(rand.NewPCG(1, 0))}}
	echo := func(args [][]byte, _ resp.Version) ([]byte, error) { return resp.AppendBulk(nil, args[1]), nil }
	for i := range testsize.Pick(2000, 10_000, 500_000) {
		e := g.text(1 + i%3)
		script, err := lua.Compile([]byte("return " + e.source))
		if !assert.NoError(t, err, e.source) {
			return
		}
		reply, err := script.Run(t.Context(), lua.Call{Command: echo})
		if !assert.NoError(t, err, e.source) {
			return
		}
		assert.Equal(t, string(resp.AppendBulk(nil, e.value)), string(reply), e.source)
	}
}
