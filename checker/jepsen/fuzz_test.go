package jepsen

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/objects"
	"github.com/holdfastdb/holdfast/checker/txn"
)

// Goal: EDN-2, no input makes a conversion or a checker panic, what is returned is valid, and
// errors name a line. Method: fuzzing from all tested shapes.
func FuzzRead(f *testing.F) {
	f.Add(`[{:type :invoke, :process 0, :f :read} {:type :ok, :process 0, :f :read :value "hex:00"}]`)
	f.Add("0\t:invoke\t:write\t[1 2]\tan error\n:nemesis\t:info\t:start\tnil")
	f.Add(`{"process":"a","type":"info","f":"write","value":null,"error":"\\u00e4\\ud83d\\ude00"}`)
	f.Add(`{:type :invoke, :value [[:append 1 2] [:r 1]]} {:type :ok, :f :txn, :value [[:append 1 2] [:r 1 [2]]]}`)
	f.Add(`{:type :ok, :f :add, :value [1 2]} {:type :ok, :f :read, :value [1 #{2 "2"}]}`)
	f.Add(`^{:a 1} {:process 0 :type :info #_x :f :cas :value #{1 \( ##NaN} :error #<A@1 <b>> :x #"a" ; c`)
	for _, s := range slices.Concat(registerShapes, transactionShapes, objectShapes) {
		f.Add(s.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		file, err := Parse(strings.NewReader(text))
		if err != nil {
			require.ErrorContains(t, err, "jepsen: line ")
			return
		}
		if h, _, err := file.History(Options{}); err == nil {
			require.NoError(t, h.Validate())
			require.Len(t, h.Positions, len(h.Operations)+len(h.Transactions))
			txn.Check(h, txn.Options{MaxSteps: 1000})
		} else {
			require.ErrorContains(t, err, "jepsen: line ")
		}
		require.Subset(t, objects.Models, file.Models())
		for _, m := range objects.Models {
			ops, _, err := file.Objects(m)
			if err != nil {
				require.ErrorContains(t, err, "jepsen: line ")
				continue
			}
			_, err = objects.Check(m, ops, objects.Options{MaxSteps: 1000})
			require.NoError(t, err)
		}
	})
}

// Goal: the parser's output is a fixed point, its items are forms again, and the fast path agrees
// with it. Method: fuzzing single forms.
func FuzzForm(f *testing.F) {
	f.Add(`(1N, "a\"\\ ]" \] \newline #{:a} #inst "x" #a #b [1] #r{:k ^:m v} #<a "<b>"> ##NaN #a.Tuple{:k 1 :v 2})`, false)
	f.Add(`{"a": [null, "\u0022", -1.5e3], "b": {}}`, true)
	f.Add(` "key": 12,`, true)
	f.Add(`:key 12N`, false)
	f.Add(`#a #b{}`, false)
	f.Add(`[\:]`, true)
	f.Fuzz(func(t *testing.T, text string, json bool) {
		out, err := (&parser{text: []byte(text), json: json}).next()
		if plain := (&parser{text: []byte(text), json: json}).plain(); plain != nil {
			require.NoError(t, err)
			require.Equal(t, string(out), string(plain))
		}
		if err == nil {
			requireNormalized(t, form(out), 3)
		}
	})
}

func requireNormalized(t *testing.T, f form, depth int) {
	p := &parser{text: []byte(f)}
	out, err := p.next()
	if err != nil && strings.Contains(err.Error(), "nested deeper") {
		return // An unreadable object gains two levels.
	}
	require.NoError(t, err, "%s", string(f))
	require.Equal(t, string(f), string(out))
	require.Len(t, f.sorted(), len(f))
	for item := range f.items() {
		if depth > 0 {
			requireNormalized(t, item, depth-1)
		}
	}
}

// BenchmarkRead reads a million operations of each kind, in Jepsen's usual form.
func BenchmarkRead(b *testing.B) {
	for _, c := range []struct {
		name  string
		model objects.Model
		// even and odd are the function and value of alternating operations, with a key and a
		// number.
		even, odd string
	}{
		{"queue", objects.Queue, ":enqueue, :value %[2]d", ":dequeue, :value %[2]d"},
		{"registers", "", ":write, :value [%d %d]", ":read, :value [%d %d]"},
		{"transactions", "", ":txn, :value [[:append %[1]d %[2]d] [:r %[1]d nil]]", ":txn, :value [[:r %d [1 2 3 4 5 6 7 %d]]]"},
	} {
		b.Run(c.name, func(b *testing.B) {
			var text strings.Builder
			for i := range 2_000_000 {
				fmt.Fprintf(&text, "{:index %d, :time %d, :type :%s, :process %d, :f %s}\n", i, 1e10+1000*int64(i),
					[]string{"invoke", "ok"}[i%2], i/2%10, fmt.Sprintf([]string{c.even, c.odd}[i/2%2], i/1000, i/4))
			}
			b.SetBytes(int64(text.Len()))
			b.ReportAllocs()
			for b.Loop() {
				f, err := Parse(strings.NewReader(text.String()))
				require.NoError(b, err)
				if c.model == "" {
					_, _, err = f.History(Options{})
				} else {
					_, _, err = f.Objects(c.model)
				}
				require.NoError(b, err)
			}
		})
	}
}
