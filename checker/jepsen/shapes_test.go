package jepsen

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/objects"
)

// serial writes a history in which one process runs one operation after another. Each is given as
// "f argument -> type result"; further fields may follow either value.
func serial(ops ...string) string {
	var b strings.Builder
	for _, op := range ops {
		call, end, _ := strings.Cut(op, " -> ")
		f, argument, _ := strings.Cut(call, " ")
		kind, result, _ := strings.Cut(end, " ")
		fmt.Fprintf(&b, "{:process 0, :type :invoke, :f :%s, :value %s}\n{:process 0, :type :%s, :f :%s, :value %s}\n", f, argument, kind, f, result)
	}
	return b.String()
}

func parse(t *testing.T, text string) *File {
	t.Helper()
	f, err := Parse(strings.NewReader(text))
	require.NoError(t, err, text)
	return f
}

// convert reads a history for a model, or as registers or transactions if the model is "". It
// returns a short text for each operation.
func convert(text string, m objects.Model) (ops, notes []string, err error) {
	f, err := Parse(strings.NewReader(text))
	if err != nil {
		return nil, nil, err
	}
	if m != "" {
		list, notes, err := f.Objects(m)
		for i := range list {
			ops = append(ops, describeObject(&list[i], m))
		}
		return ops, notes, err
	}
	h, notes, err := f.History(Options{})
	if err != nil {
		return nil, nil, err
	}
	for _, op := range h.Operations {
		ops = append(ops, words(op.Outcome.String(), op.Kind.String(), op.Key, op.ExpectValue, op.Value, op.Result.Value))
	}
	for _, txn := range h.Transactions {
		text := txn.Outcome.String()
		for _, op := range txn.Ops {
			text += ", " + words(op.Kind.String(), op.Key, op.Value, strings.Join(op.List, "+"))
		}
		ops = append(ops, text)
	}
	return ops, notes, h.Validate()
}

func words(parts ...string) string {
	return strings.Join(strings.Fields(strings.Join(parts, " ")), " ")
}

func describeObject(op *objects.Operation, m objects.Model) string {
	when := func(condition bool, text string) string { return map[bool]string{true: text}[condition] }
	return words(when(op.Object != string(m), op.Object+":"), string(op.Action), op.Value, op.To, when(op.Number != 0, fmt.Sprint(op.Number)),
		strings.Join(op.Values, "+"), when(op.Accounts != nil, fmt.Sprint(op.Accounts)),
		when(op.Yes, "yes"), when(op.Final, "final"), when(op.Return == objects.Never, "?"))
}

// shape is a history, the operations that it means, and a part of its only note.
type shape struct {
	name  string
	model objects.Model
	text  string
	want  []string
	note  string
}

func requireShapes(t *testing.T, shapes []shape) {
	t.Helper()
	for _, s := range shapes {
		ops, notes, err := convert(s.text, s.model)
		require.NoError(t, err, s.name)
		require.Equal(t, s.want, ops, s.name)
		if s.note == "" {
			require.Empty(t, notes, s.name)
			continue
		}
		require.Len(t, notes, 1, s.name)
		require.Contains(t, notes[0], s.note, s.name)
	}
}

var registerShapes = []shape{
	{":key fields", "", serial(`put 1 :key "a" -> ok 1`, `get nil -> ok 1 :key "b"`), []string{"ok put a 1", "ok get b 1"}, ""},
	{":key and tuples", "", serial(`write [1 5] :key 1 -> ok [1 5]`, `write [1 6] :key 2 -> ok nil`), []string{"ok put 1 5", "ok put [2 1] 6"}, ""},
	{
		"tuples as records", "", serial("write #jepsen.independent.Tuple{:key 1, :value 5} -> ok #clojure.lang.MapEntry[1 5]"),
		[]string{"ok put 1 5"},
		"",
	},
	{
		"lin-kv", "", serial(`cas [0 [1 2]] -> fail [0 [1 2]] :error [:key-does-not-exist nil]`, "write [0 3] -> info [0 3] :error :net-timeout", "read [0 nil] -> ok [0 3]"),
		[]string{"failed cas_value 0 1 2", "unknown put 0 3", "ok get 0 3"},
		"",
	},
	{"a :cas that answers false", "", serial("cas [1 2] -> ok false", "cas [1 2] -> ok [1 2 false]", "cas [1 2] -> ok true"), []string{
		"failed cas_value register 1 2", "failed cas_value register 1 2", "ok cas_value register 1 2",
	}, ""},
	{"values on :info", "", serial("write nil -> info 7", "write nil -> info :timeout", "write 1 -> info 2", "read nil -> info 9", "delete nil -> ok nil"), []string{
		"unknown put register 7", "unknown erase register", "unknown put register 1", "unknown get register", "ok erase register",
	}, ""},
	{"a nemesis in JSON", "", `[{"f":"write","value":1,"type":"invoke","process":0}, {"process":"nemesis","type":"info","f":"kill"},
		{":process":0,":type":":ok"}]`, []string{"ok put register 1"}, ""},
	{"another nemesis", "", "{:process :chaos :type :info :f :kill}\n" + serial("write 1 -> ok 1"), []string{"ok put register 1"}, "line 1: the :info of :kill"},
	{"EDN-7, housekeeping", "", serial("write 1 -> ok 1", "refresh nil -> ok nil"), []string{"ok put register 1"}, "line 3: operations that do not touch the data"},
	{"EDN-7, a failure", "", serial("swap 1 -> fail 1", "write 1 -> ok 1"), []string{"ok put register 1"}, "such as this :swap"},
	{"unknown fields", "", serial(`write 1 :table "t" :node "n1" -> ok 1 :shard 2`), []string{"ok put register 1"}, "line 1: unknown fields are ignored (:table, :shard)"},
	{"joined logs", "", serial("write 1 :time 10 -> ok 1 :time 90", "read nil :time 20 -> ok nil :time 30"), []string{"ok put register 1", "ok get register"}, "line 3: :time goes back by 70"},
	{"a log with brackets", "", "[2026-01-01 10:00] 0\t:invoke\t:write\t1\nis 0 :ok or not\n[2026-01-01 10:01] 0  :ok  :write  1\n", []string{"ok put register 1"}, ""},
	{"a log with colors", "", "\x1b[32m0\t:invoke\t:write\t1\x1b[0m\n\x1b[1;32m0\t:ok\t:write\t1\x1b[m\n", []string{"ok put register 1"}, ""},
	{"a log with names", "", "c1\t:invoke\t:write\t1\nc1\t:info\t:write\t1\ttimed out (\n", []string{"unknown put register 1"}, "the :process c1 is not a number"},
}

var transactionShapes = []shape{
	{"long-fork", "", serial("write [[:w 0 1]] -> ok [[:w 0 1]]", "read [[:r 0 nil] [:r 1 nil]] -> ok [[:r 0 1] [:r 1 nil]]"), []string{"ok, put 0 1", "ok, get 0 1, get 1"}, ""},
	{"[:r k]", "", serial("txn [[:r :a] [:r :b]] -> ok [[:r :a (1 2)] [:r :b]]", "txn [[:r :a]] -> info nil"), []string{"ok, get :a 1+2", "unknown, get :a"}, ""},
	{"Knossos's names", "", serial("txn [[:read :x nil] [:write :y 2]] -> ok [[:read :x 0] [:write :y 2]]"), []string{"ok, get :x 0, put :y 2"}, ""},
	{"JSON without :f", "", `{"process":1,"type":"invoke","value":[["append",5,1]]} {"process":1,"type":"ok","value":[["append",5,1]]}`, []string{"ok, append 5 1"}, ""},
	{"a log without :f", "", "0\t:invoke\tnil\t[[:w 1 2]]\n0\t:ok\tnil\t[[:w 1 2]]\n", []string{"ok, put 1 2"}, ""},
	{"a read of all keys", "", serial("final-read [] -> ok [[:r 1 [7]]]", "read nil -> fail nil"), []string{"ok, get 1 7", "failed"}, ""},
	{"results on :info", "", serial("txn [[:r 1 nil] [:w 1 2]] -> info [[:r 1 5] [:w 1 2]]"), []string{"unknown, get 1, put 1 2"}, ""},
	{"independent keys", "", serial("txn [7 [[:w :x 1]]] -> ok [7 [[:w :x 1]]]"), []string{"ok, put [7 :x] 1"}, ""},
	{":key fields", "", serial("txn [[:w :x 1]] :key 7 -> ok [[:w :x 1]]"), []string{"ok, put [7 :x] 1"}, "share no data"},
}

var objectShapes = []shape{
	{"drains", objects.Queue, serial("drain nil -> ok [1 2]", "drain nil -> info :timeout", "drain nil -> fail [3]", "drain nil -> fail [:closed 1]"), []string{"drain 1+2", "drain ?", "drain ?"}, ""},
	{
		"a drain that records its dequeues", objects.Queue,
		"{:process 0 :type :invoke :f :drain}" + serial("dequeue nil -> ok 1") + "{:process 0 :type :invoke :f :dequeue} {:process 0 :type :ok :f :drain :value :exhausted}" + serial("enqueue 2 -> ok 2"),
		[]string{"drain", "dequeue 1 yes", "dequeue ?", "enqueue 2"},
		"",
	},
	{"failed dequeues", objects.Queue, serial("dequeue nil -> fail nil :error :empty", "dequeue nil -> fail :exhausted", "dequeue nil -> ok :empty"), []string{"dequeue"}, "line 2: a dequeue that fails"},
	{":empty as an element", objects.Queue, serial("enqueue :empty -> ok :empty", "dequeue nil -> ok :empty"), []string{"enqueue :empty", "dequeue :empty yes"}, ""},
	{"maps as elements", objects.Queue, serial("enqueue {:b 1 :a #{3 2}} -> ok nil", "dequeue nil -> ok {:a #{2 3}, :b 1N}"), []string{"enqueue {:a #{2 3} :b 1}", "dequeue {:a #{2 3} :b 1} yes"}, ""},
	{"broadcast", objects.Set, serial("broadcast 1 -> ok 1", "read nil :final? true -> ok (1)", "final-read nil -> ok nil"), []string{"insert 1", "members 1 final", "members final"}, ""},
	{"elements that the client chooses", objects.Set, serial("add nil -> ok 4", "add nil -> info 5", "add nil -> fail nil"), []string{"insert 4", "insert 5 ?"}, ""},
	{"another value in the :ok", objects.Set, serial("remove 4 -> ok false"), []string{"remove 4"}, "the :ok has the value false"},
	{"independent sets", objects.Set, serial("add [:a 1] -> info :timeout", "read [:a nil] -> ok [:a #{1 2}]"), []string{":a: insert 1 ?", ":a: members 1+2"}, ""},
	{"pairs as elements", objects.Set, serial("add [0 1] -> ok [0 1]", "read nil -> ok #{[0 1]}"), []string{"insert [0 1]", "members [0 1]"}, ""},
	{"reads without their key", objects.Set, serial("add [0 1] -> ok [0 1]", "read [0 nil] -> ok [0 1]"), []string{"insert [0 1]", "members 0+1"}, "line 4: the invocations have the form [key value]"},
	{"counters", objects.Counter, serial("add -3 -> ok -3", "inc nil -> ok 7", "decr 2 -> info 2", "read nil -> ok 5.0M :final? true"), []string{"add -3", "add 1", "add -2 ?", "count 5 final"}, ""},
	{"a counter that is missing", objects.Counter, serial(`read nil :key "c" -> ok nil`), []string{"c: count"}, "a count of 0"},
	{"locks", objects.Lock, serial("acquire nil :key 1 -> ok 77", "acquire nil :key 2 -> ok false", "release nil :key 2 -> ok false"), []string{"1: acquire 0 yes", "2: acquire 0"}, ""},
	{"locks with values", objects.Lock, serial(`acquire "a" -> ok "a"`, `acquire "b" -> ok "b"`), []string{"acquire 0 yes", "acquire 0 yes"}, "there is one lock"},
	{
		"banks", objects.Bank, serial("transfer {:from 0 :to 1 :amount 5} -> ok {:from 0 :to 1 :amount 5}", "transfer {:from 0 :to 1 :amount 9} -> fail [:negative 0 -4]",
			"read nil -> ok {0 5N, 1 nil}", "read nil -> ok [3 -1]"),
		[]string{"transfer 0 1 5", "balances [{0 5 false} {1 0 true}]", "balances [{0 3 false} {1 -1 false}]"},
		"",
	},
	{"a bank in JSON", objects.Bank, `{"process":0,"type":"invoke","f":"transfer","value":{"from":0,"to":1,"amount":5}}
		{"process":1,"type":"invoke","f":"read"} {"process":1,"type":"ok","f":"read","value":{"0":7,"1":null}}`, []string{"transfer 0 1 5 ?", "balances [{0 7 false} {1 0 true}]"}, ""},
	{"comments", objects.Comments, serial("write [3 1] -> ok [3 1]", "read [3 nil] -> ok [3 #{1}]"), []string{"3: insert 1", "3: members 1"}, ""},
	{"strings", objects.String, serial(`put "a\"" :key "k" -> ok "a\""`, `append 1 :key "k" -> ok 1`, `get nil :key "k" -> ok "a\"1"`), []string{`k: put a"`, "k: append 1", `k: get a"1`}, ""},
}

// Goal: each shape that a workload writes is read with its meaning, and EDN-7: nothing is left out
// without a note. Method: a small history for each, compared operation by operation.
func TestShapesOfWorkloads(t *testing.T) {
	requireShapes(t, registerShapes)
	requireShapes(t, transactionShapes)
	requireShapes(t, objectShapes)
}

// Goal: EDN-2 and EDN-7, a shape that could give a wrong verdict is rejected with its line. Method:
// one history for each.
func TestDoubtfulShapesAreRejected(t *testing.T) {
	for _, c := range []struct {
		model      objects.Model
		text, want string
	}{
		{"", serial("write 1 :key 1 -> ok 1", "read nil -> ok 1"), "line 3: the operation on line 1 has :key 1, but the one on line 3 has no :key"},
		{"", serial("write 1 :key 1 -> ok 1 :key 2"), "line 2: the completion has :key 2"},
		{"", serial("read [1 nil] -> ok [2 5]"), "line 2: the operation began with the key 1"},
		{"", serial(`write ["" 1] -> ok nil`), "line 1: the key is empty"},
		{"", serial("write 1 -> ok 1", "truncate nil -> info nil"), "line 3: :f is :truncate"},
		{"", serial("add 1 -> fail 1", "read nil -> ok 0"), "line 1: :f is :add"},
		{"", serial(`get nil -> ok ""`), "line 2: the :get returns \"\" and none returns nil"},
		{"", serial("write 1 -> ok 1 :value 2"), "line 2: the operation has the field :value twice"},
		{"", "{:process 0 :type :invoke :f :read}\n{:process 0 :type :ok :f :write :value 1}", "line 2: the completion has :f :write"},
		{"", "{:process 0 :type :invoke :f :read}\n{:process 0 :type :ok :f :read :result 1}", "line 2: no successful read has a :value"},
		{"", "{:process 0 :type :invoke :f :read\n{:process 0 :type :ok :f :read}", "line 1: the operation lacks its closing brace"},
		{"", "0\t:invoke\t:read\tnil\n0\t:ok\t:read\t", "line 2: the input ends"},
		{"", serial("txn [[:r 1 nil]] -> ok [[:r 1 #{1 2}]]"), "line 2: a transaction read the set"},
		{"", serial("txn [[:r 1 nil]] -> ok [[:r 1 [1 2 ...]]]"), "*print-length*"},
		{"", serial("txn [1 [[:w 1 1]]] -> info nil", "txn [[:w 1 1]] -> info nil"), "give every transaction a key, or none"},
		{objects.List, serial("read nil -> ok #{1 2}"), "line 2: the answer of :read must be a vector"},
		{objects.Set, serial("add [1 2 3] -> ok [1 2 3]", "read nil -> ok [1 2 3]"), "line 4: the element 1 is a single value"},
		{objects.Set, serial("add [0 1] -> ok [0 1]", "read [0 nil] -> ok [0 [1]]", "read [0 nil] -> ok [1]"), "line 6: the :value of the :ok is [1] and not [key value]"},
		{objects.Queue, serial("enqueue 1 -> ok 1", "poll nil -> ok [1]"), "line 4: the element [1] is a collection"},
		{objects.Queue, serial("send [[:send 1 2]] -> ok nil"), "micro-operations"},
		{objects.Queue, serial("drain nil -> ok :exhausted"), "the answer of :drain must be a vector or a set"},
		{objects.Counter, serial("add nil -> ok 5"), "may be the amount or the sum"},
		{objects.Counter, serial("read nil -> ok 1.5"), "must be an integer, not 1.5"},
		{objects.Lock, "{:type :invoke :f :acquire}", "has no :process"},
		{objects.Bank, serial("transfer {:from 0 :amount 1} -> ok nil"), "line 1: the :value of a :transfer must be like"},
		{objects.Bank, serial(`read nil -> ok {0 "5"}`), "line 2: the balance of the account 0"},
		{objects.String, serial("get nil -> ok [1]"), "must be a string"},
	} {
		_, _, err := convert(c.text, c.model)
		require.ErrorContains(t, err, c.want, c.text)
	}
}

// Goal: Models names the models that a file fits, and each of them can read it. Method: the
// functions and values of each workload.
func TestModelsThatFit(t *testing.T) {
	for text, want := range map[string]string{
		serial("write 1 -> ok 1", "read nil -> ok 1"):                                    "[]",
		serial("write [1 2] -> ok [1 2]", "read [1 nil] -> ok [1 2]"):                    "[]",
		serial(`put "a" -> ok "a"`, `get nil -> ok "a"`):                                 "[]",
		serial("read [[:r 1 nil]] -> ok [[:r 1 2]]"):                                     "[]",
		serial("swap 1 -> ok 1"):                                                         "[]",
		serial("enqueue 1 -> ok 1", "refresh nil -> ok nil"):                             "[queue]",
		serial("add 1 -> ok 1", "read nil -> ok 1"):                                      "[counter]",
		serial("add [0 1] -> ok [0 1]", "read [0 nil] -> ok [0 1]"):                      "[counter]",
		serial("add 1 -> ok 1", "read nil -> ok #{1}"):                                   "[set]",
		serial("add 1 -> ok 1"):                                                          "[counter set]",
		serial("broadcast 1 -> ok 1"):                                                    "[set]",
		serial("transfer {:from 0 :to 1 :amount 1} -> fail nil", "read nil -> ok {0 1}"): "[bank]",
		serial("acquire nil -> ok nil"):                                                  "[lock]",
		serial("write 1 -> ok 1", "read nil -> ok #{1}"):                                 "[comments]",
		serial("write [0 1] -> ok [0 1]", "read [0 nil] -> ok [0 [1]]"):                  "[comments]",
		serial("append 1 -> ok 1", "read nil -> ok [1]"):                                 "[list]",
		serial(`append "a" -> ok "a"`, `read nil -> ok "a"`):                             "[string]",
		serial(`append "a" -> ok "a"`, `put "a" -> ok "a"`):                              "[string]",
		serial(`get nil -> ok ""`, `put "a" -> ok "a"`):                                  "[string]",
	} {
		f := parse(t, text)
		require.Equal(t, want, fmt.Sprint(f.Models()), text)
		for _, m := range f.Models() {
			_, _, err := f.Objects(m)
			require.NoError(t, err, text)
		}
	}
}

// Goal: EDN-8, operations and errors are named as the file names them. Method: one history with its
// own indexes, without any, on one line, and with indexes that repeat.
func TestPositionsAreThoseOfTheFile(t *testing.T) {
	events := []string{":process 0 :type :invoke :f :read", ":process :nemesis :type :info :f :kill", ":process 0 :type :ok :f :read", ":process 1 :type :invoke :f :read"}
	for _, c := range []struct {
		separator   string
		index       func(int) int
		want, where string
	}{
		{"\n", func(i int) int { return 10 * i }, "[:index 20 :index 30]", "line 4:"},
		{" ", func(i int) int { return 10 * i }, "[:index 20 :index 30]", "line 1, :index 30:"},
		{"\n", func(int) int { return -1 }, "[on line 3 on line 4]", "line 4:"},
		{" ", func(int) int { return -1 }, "[:index 2 :index 3]", "line 1, :index 3:"},
		{"\n", func(i int) int { return i % 2 }, "[on line 3 on line 4]", "line 4:"},
	} {
		text := ""
		for i, e := range events {
			text += fmt.Sprintf("{:index %d %s}%s", c.index(i), e, c.separator)
		}
		f := parse(t, text)
		h, _, err := f.History(Options{})
		require.NoError(t, err)
		require.Equal(t, c.want, fmt.Sprint(h.Positions))
		ops, _, err := f.Objects(objects.Set)
		require.NoError(t, err)
		require.Equal(t, h.Positions, []history.Position{ops[0].Position, ops[1].Position})
		_, err = Read(strings.NewReader(strings.Replace(text, "1 :type :invoke :f :read", "1 :type :invoke :f :pop", 1)))
		require.ErrorContains(t, err, c.where)
	}
}
