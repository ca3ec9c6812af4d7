package jepsen

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/checker/objects"
)

// Goal: histories of Jepsen's workloads for counters, sets, queues, locks and lists are read, and
// get the right verdicts. Method: a correct and a wrong one of each, some in JSON, some with keys.
func TestObjectsInJepsenHistories(t *testing.T) {
	for _, c := range []struct {
		model objects.Model
		text  string
		wrong bool
	}{
		{objects.Counter, `{:process 0 :type :invoke :f :add :value 3} {:process 0 :type :ok :f :add :value 3}
			{:process 0 :type :invoke :f :read} {:process 0 :type :ok :f :read :value 3}`, false},
		{objects.Counter, `{"process":0,"type":"invoke","f":"add","value":3}
			{"process":1,"type":"invoke","f":"read","value":null}
			{"process":1,"type":"ok","f":"read","value":4}`, true},
		{objects.Set, `[{:process 0 :type :invoke :f :add :value 1} {:process 0 :type :info :f :add :value 1}
			{:process 1 :type :invoke :f :read :value nil} {:process 1 :type :ok :f :read :value #{1}}]`, false},
		{objects.Set, `{:process 0 :type :invoke :f :add :value 1} {:process 0 :type :ok :f :add :value 1}
			{:process 1 :type :invoke :f :add :value "1"} {:process 1 :type :ok :f :add :value "1"}
			{:process 1 :type :invoke :f :read :value nil} {:process 1 :type :ok :f :read :value [1]}`, true},
		{objects.Queue, `{:process 0 :type :invoke :f :enqueue :value [:a 1]} {:process 0 :type :ok :f :enqueue :value [:a 1]}
			{:process 0 :type :invoke :f :dequeue :value [:b nil]} {:process 0 :type :ok :f :dequeue :value [:b nil]}`, false},
		{objects.Queue, `{:process 0 :type :invoke :f :dequeue} {:process 0 :type :ok :f :dequeue :value 1}`, true},
		{objects.Lock, `{:process 0 :type :invoke :f :acquire} {:process 0 :type :ok :f :acquire}
			{:process 1 :type :invoke :f :acquire} {:process 1 :type :fail :f :acquire}`, false},
		{objects.Lock, `{:process 0 :type :invoke :f :acquire} {:process 0 :type :ok :f :acquire}
			{:process 1 :type :invoke :f :acquire} {:process 1 :type :ok :f :acquire}`, true},
		{objects.List, `{:process 0 :type :invoke :f :append :value 1} {:process 0 :type :ok :f :append :value 1}
			{:process 0 :type :invoke :f :read :value nil} {:process 0 :type :ok :f :read :value []}`, true},
	} {
		ops, err := ReadObjects(strings.NewReader(c.text), c.model)
		require.NoError(t, err)
		r, err := objects.Check(c.model, ops, objects.Options{})
		require.NoError(t, err)
		require.Empty(t, r.Undecided)
		require.Equal(t, c.wrong, len(r.Findings) > 0, c.text)
	}
}

// Goal: what cannot be read gives an error that names the line and says what is expected.
func TestBadObjectHistoriesAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"{:process 0 :type :invoke :f :pop}":                                                               "line 1: :f is :pop; the model queue has :dequeue",
		"{:process 0 :type :invoke :f :enqueue}":                                                           "has no :value",
		"{:process 1 :type :invoke :f :dequeue}\n{:process 0 :type :ok :f :dequeue}":                       "never began",
		"{:process 0 :type :invoke :f :dequeue}\n{:process 0 :type :invoke :f :dequeue}":                   "line 2: process 0 begins",
		"{:process 0 :type :invoke :f :dequeue}\n{:process 0 :type :done :f :dequeue}":                     ":type is :done",
		"{:process 0 :type :invoke :f :enqueue :value [1 2]}\n{:process 0 :type :ok :f :enqueue :value 3}": "not [key value]",
	} {
		_, err := ReadObjects(strings.NewReader(text), objects.Queue)
		require.ErrorContains(t, err, want)
	}
	_, err := ReadObjects(strings.NewReader(""), "stack")
	require.ErrorContains(t, err, "counter set queue lock list")
}
