package maelstrom

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/driver/wire"
	"github.com/holdfastdb/holdfast/attack/relay"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/history"
)

func ask(s service, sender, format string, args ...any) fields {
	return s.serve(sender, message{Body: fmt.Appendf(nil, format, args...)}.body())
}

// readNumber returns the number under the key k, or 0 if there is none.
func readNumber(s service, sender string) (n int) {
	if value, ok := ask(s, sender, `{"type":"read","key":"k"}`)["value"].(json.RawMessage); ok {
		_ = json.Unmarshal(value, &n)
	}
	return n
}

func TestLinKV(t *testing.T) {
	s := newServices(1)["lin-kv"]
	for _, step := range [][2]string{
		{`{"type":"read","key":1}`, `"code":20`},
		{`{"type":"cas","key":1,"from":1,"to":2}`, `"code":20`},
		{`{"type":"cas","key":1,"from":1,"to":{"a":1,"b":9007199254740993},"create_if_not_exists":true}`, `cas_ok`},
		{`{"type":"read","key":"1"}`, `"code":20`},
		{`{"type":"cas","key":1,"from":{"a":1,"b":9007199254740992},"to":3,"create_if_not_exists":true}`, `"code":22`},
		{`{"type":"cas","key":1,"from":{ "b":9007199254740993, "a":1 },"to":null}`, `cas_ok`},
		{`{"type":"read","key":1}`, `"value":null`},
		{`{"type":"write","key":1}`, `"code":12`},
		{`{"type":"delete","key":1}`, `"code":10`},
	} {
		require.Contains(t, string(encode(ask(s, "n0", "%s", step[0]))), step[1], step[0])
	}
}

// MAEL-6
func TestSeqKVIsStaleButMonotonic(t *testing.T) {
	s, random := newServices(1)["seq-kv"], rand.New(rand.NewPCG(1, 1))
	seen, latest, stale := map[string]int{}, 0, 0
	for i := range 2000 {
		sender := fmt.Sprint("n", random.IntN(5))
		switch random.IntN(4) {
		case 0:
			reply := ask(s, sender, `{"type":"cas","key":"k","from":%d,"to":%d,"create_if_not_exists":true}`, seen[sender], seen[sender]+1)
			if reply["type"] == "cas_ok" {
				require.Equal(t, latest, seen[sender], "a cas succeeded on an old state")
				latest++
				seen[sender] = latest
			}
		case 1:
			ask(s, sender, `{"type":"write","key":"barrier","value":%d}`, i)
			require.Equal(t, latest, readNumber(s, sender))
			seen[sender] = latest
		default:
			n := readNumber(s, sender)
			require.GreaterOrEqual(t, n, seen[sender])
			seen[sender] = n
			if n < latest {
				stale++
			}
		}
	}
	require.Greater(t, stale, 50)
}

func TestLWWKVIsStaleButConverges(t *testing.T) {
	s, stale := newServices(1)["lww-kv"], 0
	for i := 1; i <= 50; i++ {
		ask(s, "n0", `{"type":"write","key":"k","value":%d}`, i)
		if readNumber(s, "n0") != i {
			stale++
		}
		for range 100 {
			ask(s, "n1", `{"type":"read","key":"other"}`)
		}
		require.Equal(t, i, readNumber(s, "n0"))
	}
	require.Greater(t, stale, 5)
}

func TestTimestampsAscend(t *testing.T) {
	s := newServices(1)["lin-tso"]
	require.Less(t, ask(s, "n0", `{"type":"ts"}`)["ts"], ask(s, "n1", `{"type":"ts"}`)["ts"])
}

func nodes(count int) Names {
	names, _ := Numbered(count)
	return names
}

func TestTopologies(t *testing.T) {
	require.Equal(t, map[string][]string{
		"n0": {"n1", "n3"}, "n1": {"n0", "n2", "n4"}, "n2": {"n1"}, "n3": {"n0", "n4"}, "n4": {"n1", "n3"},
	}, neighbors("grid", nodes(5)))
	require.Equal(t, []string{"n0", "n4", "n5", "n6"}, neighbors("tree3", nodes(9))["n1"])
	for name := range topologies {
		for n := 1; n <= 26; n++ {
			all, reached := neighbors(name, nodes(n)), map[string]bool{}
			for queue := []string{"n0"}; len(queue) > 0; queue = queue[1:] {
				if !reached[queue[0]] {
					reached[queue[0]], queue = true, append(queue, all[queue[0]]...)
				}
			}
			require.Len(t, reached, n, name)
		}
	}
}

// testRouter returns a router with two nodes that have answered init.
func testRouter(t testing.TB) (*router, [3]*mailbox) {
	r := newRouter(&Options{Nodes: nodes(2), Clients: 2, LatencyDist: "constant"}, nil)
	t.Cleanup(r.close)
	boxes := [3]*mailbox{nil, newMailbox(), newMailbox()}
	for id := uint64(1); id <= 2; id++ {
		r.attach(id, boxes[id])
		boxes[id].admitPeers()
		require.Equal(t, "init", boxes[id].take().body().text("type"))
	}
	return r, boxes
}

// MAEL-2, MAEL-3
func TestRouterDropsOnlyWhatAPartitionCuts(t *testing.T) {
	r, boxes := testRouter(t)
	send := func(from uint64, dest, kind string) {
		require.NoError(t, r.route(from, boxes[from], message{Src: r.nodes.name(from), Dest: dest, Body: encode(fields{"type": kind, "msg_id": 7})}))
	}
	link := relay.Link{From: 1, To: 2}
	r.Set(map[relay.Link]relay.Rule{link: {Hold: relay.HoldForth}})
	send(1, "lin-tso", "ts")
	require.JSONEq(t, `{"type":"ts_ok","ts":0,"in_reply_to":7}`, string(boxes[1].take().Body))
	require.True(t, r.Unused())
	send(1, "n1", "dropped")
	send(2, "n0", "the other way")
	require.Equal(t, "the other way", boxes[1].take().body().text("type"))
	r.Set(map[relay.Link]relay.Rule{link: {Cut: true}})
	send(1, "n1", "dropped too")
	r.Set(nil)
	send(1, "n1", "first")
	send(1, "n1", "second")
	require.Equal(t, "first", boxes[2].take().body().text("type"))
	require.Equal(t, "second", boxes[2].take().body().text("type"))
	require.Positive(t, r.Effects(link).Held)
	require.Equal(t, traffic{clients: 2, peers: 5, services: 2, partitioned: 2}, r.counts())
}

// MAEL-1
func TestPeersWaitUntilANodeIsInitialized(t *testing.T) {
	r, boxes := testRouter(t)
	send := func(from uint64, dest, kind string) {
		require.NoError(t, r.route(from, boxes[from], message{Src: r.nodes.name(from), Dest: dest, Body: encode(fields{"type": kind})}))
	}
	expect := func(kinds ...string) {
		for _, kind := range kinds {
			require.Equal(t, kind, boxes[2].take().body().text("type"))
		}
	}
	for _, admit := range []func(){func() { boxes[2].admitPeers() }, func() { send(2, "n0", "question") }} {
		boxes[2] = newMailbox()
		r.attach(2, boxes[2])
		send(1, "n1", "first")
		send(1, "n1", "second")
		send(2, "lin-tso", "ts")
		expect("init", "ts_ok")
		admit()
		send(1, "n1", "third")
		expect("first", "second", "third")
	}
}

func TestANodeOrServiceMayAnswerAForwardedRequest(t *testing.T) {
	r, boxes := testRouter(t)
	wait := r.request(1, 1, boxes[1], fields{"type": "read"})
	m := boxes[1].take().message
	m.Dest = "n1"
	require.NoError(t, r.route(1, boxes[1], m))
	m = boxes[2].take().message
	for _, c := range [][2]string{{"c2", "wrong_ok"}, {"c1", "read_ok"}, {"c1", "repeated_ok"}} {
		require.NoError(t, r.route(2, boxes[2], message{Src: "n1", Dest: c[0], Body: encode(fields{"type": c[1], "in_reply_to": m.body()["msg_id"]})}))
	}
	reply, err := wait(t.Context())
	require.NoError(t, err)
	require.Equal(t, "read_ok", reply.body().text("type"))

	wait = r.request(1, 1, boxes[1], fields{"type": "write", "key": 1, "value": 2})
	m = boxes[1].take().message
	m.Dest = "lin-kv"
	require.NoError(t, r.route(1, boxes[1], m))
	reply, err = wait(t.Context())
	require.NoError(t, err)
	require.Equal(t, "write_ok", reply.body().text("type"))
}

// MAEL-4
func TestQueuesAreBounded(t *testing.T) {
	r, boxes := testRouter(t)
	m := message{Src: "n0", Dest: "n1", Body: encode(fields{"x": strings.Repeat("x", 1<<20)})}
	for range 40 {
		require.NoError(t, r.route(1, boxes[1], m))
	}
	require.EqualValues(t, 9, r.counts().overflowed)
}

func FuzzMessages(f *testing.F) {
	f.Add(`{"src":"n0","dest":"seq-kv","body":{"type":"cas","key":[1],"from":1,"to":2,"msg_id":"x"}}`)
	f.Add(`{"src":"n0","dest":"c1","body":{"type":"poll_ok","in_reply_to":1,"msgs":{"0":[[1,2],[]]},"offsets":null}}`)
	f.Fuzz(func(t *testing.T, line string) {
		m, err := parseMessage([]byte(line))
		if err != nil {
			return
		}
		r, boxes := testRouter(t)
		_ = r.route(1, boxes[1], m)
		require.NotContains(t, string(encode(m)), "\n")
		for _, s := range newServices(1) {
			require.True(t, json.Valid(encode(s.serve("n0", m.body()))))
		}
		for _, request := range []request{sendRequest{}, pollRequest{"0": 0}, listRequest{"0"}, echoRequest(""), generateRequest{}} {
			if result, err := request.parse(m.body()); err == nil {
				require.True(t, json.Valid(encode(result)))
			}
		}
	})
}

// sequential numbers entries as operations that follow each other, one per millisecond.
func sequential(entries ...workload.Entry) []workload.Entry {
	for i := range entries {
		e, at := &entries[i], int64(i)
		e.ID, e.Call, e.Return, e.CallTime, e.ReturnTime = i+1, 2*at+1, 2*at+2, at*1e6, at*1e6
		if e.Outcome == 0 {
			e.Outcome = history.OK
		}
	}
	return entries
}

func TestStableLatencies(t *testing.T) {
	insert := func(v string) workload.Entry { return workload.Entry{Op: driver.Op{Kind: driver.Insert, Value: v}} }
	read := func(vs ...string) workload.Entry {
		return workload.Entry{Op: driver.Op{Kind: driver.Members}, Result: driver.Result{Values: vs}}
	}
	got := stableLatencies(sequential(insert("slow"), read("slow"), insert("fast"), insert("lost"), read("fast"), read("slow", "fast")))
	require.Equal(t, []time.Duration{0, 4 * time.Millisecond}, got)

	elsewhere := read("partial")
	elsewhere.Client = 2
	require.Empty(t, stableLatencies(sequential(insert("partial"), read(), elsewhere)))
}

func TestKafkaCheck(t *testing.T) {
	type entries = []workload.Entry
	entry := func(kind driver.Kind, r request, result any) workload.Entry {
		return workload.Entry{Op: driver.Op{Kind: kind, Key: "k", Custom: r}, Result: driver.Result{Custom: result}}
	}
	send := func(msg int, offset int64) workload.Entry { return entry(kindSend, sendRequest{"k", msg}, offset) }
	unanswered := func(msg int, outcome history.Outcome) workload.Entry {
		e := entry(kindSend, sendRequest{"k", msg}, nil)
		e.Outcome, e.Error = outcome, (&wire.Error{}).Error()
		return e
	}
	// final is a final poll from offset 0. Its arguments are offsets and messages in turn.
	final := func(pairs ...int64) workload.Entry {
		result := polled{}
		for i := 0; i < len(pairs); i += 2 {
			result["k"] = append(result["k"], record{pairs[i], fmt.Sprint(pairs[i+1])})
		}
		e := entry(kindPoll, pollRequest{"k": 0}, result)
		e.Final = true
		return e
	}
	commit := func(offset int64) workload.Entry { return entry(kindCommit, commitRequest{"k": offset}, nil) }
	list := func(offset int64) workload.Entry { return entry(kindList, listRequest{"k"}, offsets{"k": offset}) }
	for i, c := range []struct {
		want    string
		entries entries
	}{
		{"", entries{send(1, 10), list(10), send(2, 20), final(), final(10, 1, 20, 2)}},
		{"", entries{send(1, 0), send(2, 1), commit(0), list(1), list(0), final(0, 1, 1, 2)}},
		{"", entries{send(1, 0), unanswered(2, history.Unknown), unanswered(3, history.Unknown), final(0, 1, 1, 3)}},
		{"offset-reused", entries{send(1, 0), send(2, 0), final(0, 1)}},
		{"duplicate", entries{send(1, 0), final(0, 1, 1, 1)}},
		{"send-order", entries{send(1, 1), send(2, 0), final(0, 2, 1, 1)}},
		{"poll-order", entries{send(1, 0), send(2, 1), final(1, 2, 0, 1)}},
		{"skipped", entries{send(1, 0), send(2, 1), send(3, 2), final(0, 1, 2, 3), final(0, 1, 1, 2)}},
		{"lost", entries{send(1, 0), send(2, 1), final(0, 1)}},
		{"lost", entries{send(1, 0), commit(0), final()}},
		{"skipped", entries{send(1, 0), send(2, 1), commit(0), final(1, 2), final(0, 1)}},
		{"unexpected", entries{final(0, 1), send(1, 0)}},
		{"failed-send", entries{unanswered(1, history.Failed), final(0, 1)}},
		{"committed-ahead", entries{send(1, 0), send(2, 1), list(1), commit(1), final(0, 1, 1, 2)}},
	} {
		var got []string
		for _, v := range checkKafka(&workload.Run{Entries: sequential(c.entries...)}, true).Case.Violations {
			got = append(got, strings.TrimLeft(strings.TrimPrefix(v.Fingerprint, "kafka"), "/:"))
		}
		require.Equal(t, c.want, strings.Join(got, " "), "case %d", i)
	}
}

func TestParseConcurrency(t *testing.T) {
	for text, want := range map[string]int{"4": 4, "2n": 6, "n": 0, "0": 0, "-1n": 0, "2x": 0} {
		got, err := ParseConcurrency(text, 3)
		require.Equal(t, want, got, text)
		require.Equal(t, want == 0, err != nil, text)
	}
}
