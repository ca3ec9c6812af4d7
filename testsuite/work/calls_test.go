package work_test

import (
	"bufio"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb/storepb"
	"github.com/holdfastdb/holdfast/kv/resp"
)

// items returns an item of one kind for each of the keys from aFROM up to aTO.
func (c *caller) items(kind core.Kind, from, to int) (items []client.Item) {
	for i := from; i < to; i++ {
		item := client.Item{Kind: kind, Key: key("a", i)}
		if kind == client.KindPut {
			item.Value = []byte("1")
		}
		items = append(items, item)
	}
	return items
}

// goCalls runs an interactive transaction. After some conflicts, it reserves its keys.
func goCalls(c *caller) {
	kinds := []string{"get", "multi-get", "TTL", "put", "delete", "increment", "count", "list all", "list each"}
	steps := []string{c.draw(kinds...), c.draw(kinds...)}
	conflicts := 0
	if c.draw("alone", "contended") == "contended" {
		conflicts = 2
	}
	require.NoError(c.t, c.client.Txn(c.ctx, func(tx *client.Tx) error {
		_, err := tx.Get([]byte("contended"))
		require.NoError(c.t, err)
		tx.Put([]byte("contended"), []byte("0"))
		for _, step := range steps {
			for i := range c.n/2 - 1 {
				require.NoError(c.t, c.txStep(tx, step, i), "%q", c.drawn)
			}
		}
		if conflicts > 0 {
			conflicts--
			_, err = c.client.Put(c.ctx, []byte("contended"), []byte("1"))
		}
		return err
	}), "%q", c.drawn)
}

// txStep does the part of a step that concerns one key. Steps for all keys do it with the first.
func (c *caller) txStep(tx *client.Tx, step string, i int) (err error) {
	switch k := key("a", i); {
	case step == "get":
		_, err = tx.Get(k)
	case step == "TTL":
		_, err = tx.TTL(k)
	case step == "put":
		tx.Put(k, []byte("1"))
	case step == "delete":
		tx.Delete(k)
	case step == "increment":
		tx.Increment(append(k, '+'), 1) // a key cannot be read after its increment
	case step == "count":
		_, err = tx.List(client.ListSpec{Prefix: []byte("a"), CountOnly: true})
	case step == "list each":
		_, err = tx.List(client.ListSpec{Prefix: k, KeysOnly: true})
	case step == "list all" && i == 0:
		_, err = tx.List(client.ListSpec{Prefix: []byte("a"), KeysOnly: true})
	case step == "multi-get" && i == 0:
		var keys [][]byte
		for _, item := range c.items(client.KindGet, 0, c.n/2) {
			keys = append(keys, item.Key)
		}
		_, err = tx.MultiGet(keys)
	}
	return err
}

// storeCalls sends one transaction with conditions and two kinds of operations.
func storeCalls(c *caller) {
	conn, err := dial.Node(grpcAddress, c.dial)
	require.NoError(c.t, err)
	defer conn.Close()
	req := &storepb.TxnRequest{}
	if c.draw("no conditions", "conditions") == "conditions" {
		for i := range c.n {
			req.Conditions = append(req.Conditions, &storepb.Condition{Key: key("a", i), Expect: &storepb.Condition_Value{Value: []byte("1")}})
		}
	}
	for range 2 {
		kind := c.draw("get", "put", "delete", "increment", "get TTL", "set TTL")
		for i := range c.n / 2 {
			req.Operations = append(req.Operations, storeOperation(kind, key("a", i)))
		}
	}
	_, err = storepb.NewStoreClient(conn).Txn(c.ctx, req)
	require.NoError(c.t, err, "%q", c.drawn)
}

func storeOperation(kind string, k []byte) *storepb.Operation {
	op := &storepb.Operation{}
	switch kind {
	case "get":
		op.Request = &storepb.Operation_Get{Get: &storepb.GetRequest{Key: k}}
	case "put":
		op.Request = &storepb.Operation_Put{Put: &storepb.PutRequest{Key: k, Value: []byte("1")}}
	case "delete":
		op.Request = &storepb.Operation_Delete{Delete: &storepb.DeleteRequest{Key: k}}
	case "increment":
		op.Request = &storepb.Operation_Increment{Increment: &storepb.IncrementRequest{Key: k, Delta: 1}}
	case "get TTL":
		op.Request = &storepb.Operation_GetTtl{GetTtl: &storepb.GetTTLRequest{Key: k}}
	case "set TTL":
		op.Request = &storepb.Operation_SetTtl{SetTtl: &storepb.SetTTLRequest{Key: k, TtlMs: uint64(time.Hour.Milliseconds())}}
	}
	return op
}

// runEach is a script that runs each of its arguments as a command.
const runEach = `
for _, line in ipairs(ARGV) do
	local words = {}
	for word in string.gmatch(line, "%S+") do words[#words + 1] = word end
	redis.call(unpack(words))
end`

// redisCalls sends two kinds of commands as a pipeline, a transaction or a script.
func redisCalls(c *caller) {
	mode := c.draw("pipeline", "MULTI", "WATCH", "script")
	lines := slices.Concat(c.redisLines(mode), c.redisLines(mode))
	var commands [][]string
	for _, line := range lines {
		commands = append(commands, strings.Fields(line))
	}
	switch mode {
	case "MULTI":
		commands = slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
	case "WATCH":
		watch := strings.Fields("WATCH" + c.forEachKey(" %s", c.n))
		commands = slices.Concat([][]string{watch, {"MULTI"}}, commands, [][]string{{"EXEC"}})
	case "script":
		commands = [][]string{append([]string{"EVAL", runEach, "0"}, lines...)}
	}

	var request []byte
	for _, words := range commands {
		request = resp.AppendArray(request, len(words))
		for _, word := range words {
			request = resp.AppendBulk(request, word)
		}
	}
	conn, err := c.dial(c.ctx, redisAddress)
	require.NoError(c.t, err)
	defer conn.Close()
	_, err = conn.Write(request)
	require.NoError(c.t, err)
	replies := bufio.NewReader(conn)
	for _, words := range commands {
		reply, err := resp.ReadReply(replies)
		require.NoError(c.t, err)
		require.NotContains(c.t, fmt.Sprintf("%#v %T", reply, reply), "resp.Error", "%q", c.drawn)
		require.True(c.t, reply != nil || words[0] != "EXEC", "%q: EXEC was aborted", c.drawn)
	}
}

// redisLines returns a command for each key, or one command for all keys.
func (c *caller) redisLines(mode string) []string {
	keys := c.n / 2
	kinds := []string{"GET %s", "SET %s 1", "DEL %s", "INCR %s", "APPEND %s 1", "TTL %s", "EXPIRE %s 1000", "MGET", "MSET", "DEL", "EXISTS"}
	if mode != "pipeline" { // there, each DBSIZE would be a request of its own that touches all keys
		kinds = append(kinds, "DBSIZE", "DBSIZE")
	}
	kind := c.draw(kinds...)
	switch kind {
	case "MSET":
		return []string{kind + c.forEachKey(" %s 1", keys)}
	case "MGET", "DEL", "EXISTS":
		return []string{kind + c.forEachKey(" %s", keys)}
	case "DBSIZE":
		return slices.Repeat([]string{kind}, keys)
	}
	return strings.Split(c.forEachKey("\n"+kind, keys), "\n")[1:]
}

// forEachKey formats each of the first keys.
func (c *caller) forEachKey(format string, keys int) string {
	var text strings.Builder
	for i := range keys {
		fmt.Fprintf(&text, format, key("a", i))
	}
	return text.String()
}

// etcdCalls sends a nested transaction, with or without writes.
func etcdCalls(c *caller) {
	etcd, err := etcdtest.Dial(etcdAddress, c.dial)
	require.NoError(c.t, err)
	defer etcd.Close()
	require.NoError(c.t, etcd.Call(c.ctx, etcdtest.Grant, &etcdpb.LeaseGrantRequest{ID: 1, TTL: 1000}, &etcdpb.LeaseResponse{}))
	for _, ops := range [][]*etcdpb.RequestOp{c.puts("a", 1), slices.Concat(c.keyspaceOps(), c.keyspaceOps())} {
		require.NoError(c.t, etcd.Call(c.ctx, etcdtest.Txn, nested(ops).Op.RequestTxn, &etcdpb.TxnResponse{}), "%q", c.drawn)
	}
}
