package redisclients

import (
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the seed of the first sequence of the differential test")
	sequences = flag.Int("sequences", 0, "the number of its sequences (default 100, or 20,000 in long runs)")
)

// knownDifferences are not failures. A sequence ends at such a difference, because the servers may
// have different data after it.
//
// The generator avoids the other differences that docs/reference/redis.md lists: it stays within
// the size limits, sends no inline commands, and creates a key before it watches it, since Holdfast
// does not notice that a missing key was created and deleted again.
var knownDifferences = map[string]func(difference) bool{
	"DBSIZE of Redis counts keys that have expired but are not deleted yet": func(d difference) bool {
		theirs, _ := strconv.Atoi(d.redis.text)
		ours, err := strconv.Atoi(d.holdfast.text)
		return d.step.like == "DBSIZE" && d.sequence.pastDeadline && err == nil && ours < theirs
	},
	"Holdfast updates its script cache even if WATCH aborts the transaction": func(d difference) bool {
		return usesScriptCache(d.step) && slices.ContainsFunc(d.aborted, usesScriptCache)
	},
}

func usesScriptCache(s step) bool { return s.like == "SCRIPT" }

// difference is the first reply in a sequence that differs.
type difference struct {
	sequence sequence
	// aborted are the commands of the earlier transactions that WATCH aborted.
	aborted         []step
	step            step
	redis, holdfast reply
}

// class is the same for differences that probably have the same cause.
func (d difference) class() string {
	shape := func(r reply) string {
		if r.kind == '-' {
			return r.text[:min(len(r.text), 25)]
		}
		return string(r.kind)
	}
	return fmt.Sprint(d.step.args[0], d.step.like, shape(d.redis), shape(d.holdfast))
}

func (d difference) known() string {
	for name, matches := range knownDifferences {
		if matches(d) {
			return name
		}
	}
	return ""
}

// canonical removes what may differ from the reply to a command: the clock, the order of keys, and
// the text of an error after its code, which also changes between versions of Redis.
func canonical(r reply, command string) reply {
	r.items = slices.Clone(r.items)
	for i, item := range r.items {
		r.items[i] = canonical(item, "")
	}
	n, _ := strconv.ParseInt(r.text, 10, 64)
	switch {
	case r.kind == '-':
		r.text, _, _ = strings.Cut(r.text, " ")
	case command == "TTL" && n > 0:
		r.text = fmt.Sprint((n+day/2)/day, " days")
	case command == "PTTL" && n > 0:
		r.text = fmt.Sprint((n/1000+day/2)/day, " days")
	case command == "KEYS":
		slices.SortFunc(r.items, func(a, b reply) int { return strings.Compare(a.text, b.text) })
	case command == "TIME":
		for i, item := range r.items {
			if _, err := strconv.ParseUint(item.text, 10, 64); err == nil {
				r.items[i].text = "a number"
			}
		}
	}
	return r
}

// withInspection returns the steps of a sequence, followed by reads of all data.
func (s sequence) withInspection() []step {
	steps := slices.Clone(s.steps)
	add := func(args ...string) { steps = append(steps, step{0, args, args[0]}) }
	add("DISCARD")
	add("KEYS", "*")
	for _, key := range keys {
		add("GET", key)
		add("TTL", key)
	}
	if s.pipelined {
		for i := range steps {
			steps[i].conn = 0
		}
	}
	return steps
}

// play empties a server, and returns its replies to the steps.
func (s sequence) play(t *testing.T, address string, steps []step) (replies []reply) {
	var conns [2]*wire
	exchange := func(conn int, commands ...[]string) []reply {
		replies, err := conns[conn].exchange(commands...)
		require.NoError(t, err, "%s\n%s", address, s)
		return replies
	}
	for i := range conns {
		var err error
		conns[i], err = dialWire(address)
		require.NoError(t, err)
		defer conns[i].Close()
		exchange(i, []string{"HELLO", strconv.Itoa(s.protocol)})
	}
	require.Equal(t, "[+OK +OK]", fmt.Sprint(exchange(0, []string{"FLUSHALL"}, []string{"SCRIPT", "FLUSH"})))
	var pipeline [][]string
	for _, step := range steps {
		if s.pipelined {
			pipeline = append(pipeline, step.args)
		} else {
			replies = append(replies, exchange(step.conn, step.args)...)
		}
	}
	return append(replies, exchange(0, pipeline...)...)
}

// compare plays a sequence on both servers, and returns the first difference, or nil.
func (s sequence) compare(t *testing.T, redis, holdfast string) *difference {
	steps := s.withInspection()
	theirs, ours := s.play(t, redis, steps), s.play(t, holdfast, steps)
	var queued [2][]step
	var aborted []step
	for i, st := range steps {
		// The reply to EXEC is compared as the replies to the commands that it executes.
		parts, want, got := []step{st}, theirs[i:i+1], ours[i:i+1]
		if n := len(theirs[i].items); st.like == "EXEC" && n > 0 && n == len(ours[i].items) && ours[i].kind == '*' {
			parts, want, got = queued[st.conn], theirs[i].items, ours[i].items
		}
		for j, part := range parts {
			if canonical(want[j], part.like).String() != canonical(got[j], part.like).String() {
				return &difference{s, aborted, part, want[j], got[j]}
			}
		}
		switch r := theirs[i]; {
		case st.like == "MULTI" && r.kind == '+':
			queued[st.conn] = nil
		case st.like == "EXEC" && (r.null || r.kind == '_'):
			aborted = append(aborted, queued[st.conn]...)
		case r.String() == "+QUEUED":
			queued[st.conn] = append(queued[st.conn], st)
		}
	}
	return nil
}

// shrink removes the steps that are not needed for a difference of the same class.
func (s sequence) shrink(t *testing.T, redis, holdfast string, d *difference) (sequence, *difference) {
	for i := len(s.steps) - 1; i >= 0; i-- {
		shorter := s
		shorter.steps = slices.Delete(slices.Clone(s.steps), i, i+1)
		if again := shorter.compare(t, redis, holdfast); again != nil && again.class() == d.class() && again.known() == "" {
			s, d = shorter, again
		}
	}
	return s, d
}

func (s sequence) String() string {
	text := fmt.Sprintf("RESP%d, pipelined: %t\n", s.protocol, s.pipelined)
	for _, step := range s.steps {
		if !s.pipelined {
			text += fmt.Sprintf("  connection %d:", step.conn)
		}
		text += fmt.Sprintf("  %q\n", step.args)
	}
	return text
}

// RCLI-4: random sequences of commands, transactions and scripts go to a real Redis, and to the
// nodes of a cluster in turn.
func TestRandomSequencesGetTheRepliesOfRedis(t *testing.T) {
	t.Parallel()
	const maxReports = 10
	count := 100
	if *sequences > 0 {
		count = *sequences
	} else if long() {
		count = 20_000
	}
	redis, nodes := startRedis(t), threeNodes(t)
	if *control {
		nodes = []string{startRedis(t)}
	}
	reported, known, steps := map[string]bool{}, map[string]int{}, 0
	for seed := *firstSeed; seed < *firstSeed+uint64(count) && len(reported) < maxReports; seed++ {
		s, holdfast := newSequence(seed, time.Now()), nodes[seed%uint64(len(nodes))]
		steps += len(s.steps)
		switch d := s.compare(t, redis, holdfast); {
		case d == nil:
		case d.known() != "":
			known[d.known()]++
		case !reported[d.class()]:
			reported[d.class()] = true
			s, d = s.shrink(t, redis, holdfast, d)
			t.Errorf("repeat with -seed %d -sequences 1; shortened: %sthe reply to %q differs\n  Redis:    %s\n  Holdfast: %s",
				seed, s, d.step.args, d.redis, d.holdfast)
		}
	}
	t.Logf("%d commands from seed %d on; sequences that ended at a known difference: %v", steps, *firstSeed, known)
}
