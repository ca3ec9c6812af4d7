package maelstrom

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/history"
)

// kafkaLog is what the history says about the log of one key.
type kafkaLog struct {
	key string
	// sends has the send of each message, whatever its outcome.
	sends map[string]*workload.Entry
	// byOffset and byMsg have the first acknowledged send or poll that showed a record, and known
	// has the offsets of all records in ascending order.
	byOffset map[int64]sighting
	byMsg    map[string]sighting
	known    []int64
	// commits has the call of each commit that may have taken effect, with the highest offset of
	// the commits up to it.
	commits []commitMark
	// final has the offsets that a final poll returned.
	final map[int64]bool
}

type sighting struct {
	record
	by *workload.Entry
}

type commitMark struct{ call, highest int64 }

// committed returns the highest offset that was sent in a commit before an event, or -1.
func (l *kafkaLog) committed(before int64) int64 {
	i, _ := slices.BinarySearchFunc(l.commits, before, func(c commitMark, event int64) int { return cmp.Compare(c.call, event) })
	if i == 0 {
		return -1
	}
	return l.commits[i-1].highest
}

// between returns a known record whose offset is at least low and less than high.
func (l *kafkaLog) between(low, high int64) (sighting, bool) {
	if i, _ := slices.BinarySearch(l.known, low); i < len(l.known) && l.known[i] < high {
		return l.byOffset[l.known[i]], true
	}
	return sighting{}, false
}

// kafkaCheck checks a history of the workload kafka. Offsets may be sparse, and polls and committed
// offsets may be stale. A commit does not permit a log to drop messages: clients commit all that
// they poll, so that would excuse nearly every loss.
type kafkaCheck struct {
	*findings
	logs map[string]*kafkaLog
}

// checkKafka checks a history. drained is set if a client has completed its final polls.
func checkKafka(run *workload.Run, drained bool) *findings {
	c := &kafkaCheck{findings: newFindings("kafka", run), logs: map[string]*kafkaLog{}}
	for _, pass := range []func(*workload.Entry){c.noteRequest, c.noteReply} {
		for i := range run.Entries {
			pass(&run.Entries[i])
		}
	}
	for _, l := range c.logs {
		l.known = slices.Sorted(maps.Keys(l.byOffset))
	}
	lastSend := map[string]*workload.Entry{}
	for i := range run.Entries {
		e := &run.Entries[i]
		switch result := e.Result.Custom.(type) {
		case int64:
			sender := fmt.Sprint(e.Client, " ", e.Op.Key)
			if last := lastSend[sender]; last != nil && result < last.Result.Custom.(int64) {
				c.add("send-order", fmt.Sprintf("key %s: a client's later send got the lower offset %d", e.Op.Key, result), last, e)
			}
			lastSend[sender] = e
		case polled:
			for _, key := range slices.Sorted(maps.Keys(result)) {
				c.checkPoll(e, c.log(key), result[key])
			}
		case offsets:
			for _, key := range slices.Sorted(maps.Keys(result)) {
				c.checkCommitted(e, c.log(key), result[key])
			}
		}
	}
	if drained {
		c.checkFinal()
	} else {
		c.Undecided("no client completed its final polls")
	}
	c.Require(counterSends, 0, 1, "empty logs prove nothing")
	return c.findings
}

const counterSends = "acknowledged sends"

func (c *kafkaCheck) log(key string) *kafkaLog {
	if c.logs[key] == nil {
		c.logs[key] = &kafkaLog{
			key: key, sends: map[string]*workload.Entry{}, final: map[int64]bool{},
			byOffset: map[int64]sighting{}, byMsg: map[string]sighting{},
		}
	}
	return c.logs[key]
}

func (c *kafkaCheck) noteRequest(e *workload.Entry) {
	switch r := e.Op.Custom.(type) {
	case sendRequest:
		c.log(r.Key).sends[strconv.Itoa(r.Msg)] = e
	case commitRequest:
		for key, offset := range r {
			if l := c.log(key); e.Outcome != history.Failed {
				l.commits = append(l.commits, commitMark{e.Call, max(offset, l.committed(e.Call))})
			}
		}
	}
}

func (c *kafkaCheck) noteReply(e *workload.Entry) {
	switch result := e.Result.Custom.(type) {
	case int64:
		r := e.Op.Custom.(sendRequest)
		c.Case.Evidence.Add(counterSends, 1)
		c.see(c.log(r.Key), sighting{record{result, strconv.Itoa(r.Msg)}, e})
	case polled:
		for _, key := range slices.Sorted(maps.Keys(result)) {
			c.Case.Evidence.Add("polled messages", int64(len(result[key])))
			for _, r := range result[key] {
				c.see(c.log(key), sighting{r, e})
			}
		}
	}
}

// see compares a record with the sends, and with the records that were seen before.
func (c *kafkaCheck) see(l *kafkaLog, s sighting) {
	switch send := l.sends[s.Msg]; {
	case send == nil || send.Call > s.by.Return:
		c.add("unexpected", fmt.Sprintf("key %s: offset %d has the message %s, which had not been sent to this key", l.key, s.Offset, excerpt(s.Msg)), s.by)
	case send.Outcome == history.Failed:
		c.add("failed-send", fmt.Sprintf("key %s: message %s was polled, although its send failed: %s", l.key, s.Msg, send.Rule), send, s.by)
	}
	if first, ok := l.byOffset[s.Offset]; !ok {
		l.byOffset[s.Offset] = s
	} else if first.Msg != s.Msg {
		c.add("offset-reused", fmt.Sprintf("key %s: offset %d has both the messages %s and %s", l.key, s.Offset, excerpt(first.Msg), excerpt(s.Msg)), first.by, s.by)
	}
	if first, ok := l.byMsg[s.Msg]; !ok {
		l.byMsg[s.Msg] = s
	} else if first.Offset != s.Offset {
		c.add("duplicate", fmt.Sprintf("key %s: message %s is at both the offsets %d and %d", l.key, excerpt(s.Msg), first.Offset, s.Offset), first.by, s.by)
	}
	l.final[s.Offset] = l.final[s.Offset] || s.by.Final
}

// checkPoll checks that a poll returned consecutive records from the offset that it asked for.
func (c *kafkaCheck) checkPoll(e *workload.Entry, l *kafkaLog, records []record) {
	next := e.Op.Custom.(pollRequest)[l.key]
	for _, r := range records {
		if r.Offset < next {
			c.add("poll-order", fmt.Sprintf("key %s: a poll returned offset %d where it had to return at least offset %d", l.key, r.Offset, next), e)
			return
		}
		next = r.Offset + 1
	}
	next = e.Op.Custom.(pollRequest)[l.key]
	for _, r := range records {
		if skipped, ok := l.between(next, r.Offset); ok {
			c.add("skipped", fmt.Sprintf("key %s: a poll returned offset %d, but skipped offset %d", l.key, r.Offset, skipped.Offset), skipped.by, e)
			return
		}
		next = r.Offset + 1
	}
}

// checkCommitted checks that a consumer which resumes at a committed offset misses no message.
func (c *kafkaCheck) checkCommitted(e *workload.Entry, l *kafkaLog, offset int64) {
	if skipped, ok := l.between(l.committed(e.Return)+1, offset); ok {
		c.add("committed-ahead", fmt.Sprintf("key %s: the committed offset is %d, but no client had committed offset %d", l.key, offset, skipped.Offset), skipped.by, e)
	}
}

// checkFinal reports the acknowledged records that no final poll returned.
func (c *kafkaCheck) checkFinal() {
	for _, key := range slices.Sorted(maps.Keys(c.logs)) {
		l := c.logs[key]
		for _, offset := range l.known {
			if s := l.byOffset[offset]; !l.final[offset] && l.sends[s.Msg] != nil && l.sends[s.Msg].Outcome == history.OK {
				c.add("lost", fmt.Sprintf("key %s: no final poll returned the acknowledged message %s at offset %d", key, s.Msg, offset), s.by)
			}
		}
	}
}
