package play

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/holdfastdb/holdfast/checker/verdict"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/kv/placement"
	"github.com/holdfastdb/holdfast/raft"
)

// show makes a key or value fit for a sentence.
func show[T string | []byte](text T) string {
	const most = 24
	s := string(text)
	if s == "" || !utf8.ValidString(s) || strings.ContainsFunc(s, func(c rune) bool { return !unicode.IsPrint(c) }) {
		s = strconv.Quote(s)
	}
	if runes := []rune(s); len(runes) > most {
		s = string(runes[:most-1]) + "…"
	}
	return s
}

// metadata is the name of the group that has the table of partitions.
const metadata = "metadata"

// sessions are the commands that only concern sessions and the like.
var sessions = map[machine.CommandKind]string{
	machine.CmdOpenSession: "new client session", machine.CmdCloseSession: "end of a client session",
	machine.CmdKeepAlive: "client session keep-alive", machine.CmdRaiseLevel: "feature level",
}

// describeEntry says what an entry contains, and whether a client wrote it.
func describeEntry(group raft.GroupID, e *raft.Entry) (text string, client bool) {
	switch e.Kind {
	case raft.EntryNoOp:
		return "start of term " + strconv.FormatUint(e.Term, 10), false
	case raft.EntryConfig:
		return "list of members", false
	}
	c, err := machine.DecodeCommand(e.Data)
	switch {
	case err != nil:
		return "command", false
	case c.Kind != machine.CmdApply:
		return sessions[c.Kind], false
	case group == placement.MetaGroup:
		return "partition table", false
	}
	var ops []string
	for i := range c.Ops {
		switch op := &c.Ops[i]; op.Kind {
		case kvop.Put:
			ops = append(ops, show(op.Key)+" = "+show(op.Value))
		case kvop.Delete:
			ops = append(ops, "delete "+show(op.Key))
		case kvop.DeleteRange:
			ops = append(ops, "delete "+op.Range().String())
		default:
			ops = append(ops, "read "+show(op.Key))
		}
	}
	return strings.Join(ops, ", "), true
}

// The kinds of messages.
const (
	kindVote      = "vote"
	kindAppend    = "append"
	kindHeartbeat = "heartbeat"
	kindRequest   = "request"
	kindOther     = "other"
)

func describeRaft(out *Message, m *raft.Message) {
	out.Group, out.Kind = uint64(m.Group), kindOther
	set := func(kind string, answer bool, format string, args ...any) {
		out.Kind, out.Answer, out.Text = kind, answer, fmt.Sprintf(format, args...)
	}
	switch m.Type {
	case raft.MsgPreVote:
		set(kindVote, false, "Would you vote for me in term %d?", m.Term)
	case raft.MsgPreVoteResp:
		set(kindVote, true, "%s, I would%s vote for you", yes(!m.Reject), not(m.Reject))
	case raft.MsgVote:
		set(kindVote, false, "Vote for me in term %d", m.Term)
	case raft.MsgVoteResp:
		set(kindVote, true, "%s, I do%s vote for you in term %d", yes(!m.Reject), not(m.Reject), m.Term)
	case raft.MsgAppend:
		if n := len(m.Entries); n > 0 {
			set(kindAppend, false, "Append entry %s; committed up to %d", span(m.Entries[0].Index, m.Entries[n-1].Index), m.Commit)
			break
		}
		set(kindAppend, false, "Is your log the same as mine up to entry %d?", m.LogIndex)
	case raft.MsgAppendResp:
		if m.Reject {
			set(kindAppend, true, "My log differs at entry %d", m.LogIndex)
			break
		}
		set(kindAppend, true, "On my disk up to entry %d", m.LogIndex)
	case raft.MsgHeartbeat:
		set(kindHeartbeat, false, "I lead term %d; committed up to %d", m.Term, m.Commit)
	case raft.MsgHeartbeatResp:
		set(kindHeartbeat, true, "I follow you")
	case raft.MsgTimeoutNow:
		set(kindVote, false, "Take over: ask for votes now")
	case raft.MsgReadIndex:
		set(kindRequest, false, "Which entry must I apply before I serve a read?")
	case raft.MsgReadIndexResp:
		set(kindRequest, true, "Apply entry %d before you serve the read", m.LogIndex)
	case raft.MsgRemoved:
		set(kindOther, true, "You are no longer a member")
	}
}

func yes(so bool) string {
	if so {
		return "Yes"
	}
	return "No"
}

func not(so bool) string {
	if so {
		return " not"
	}
	return ""
}

func span(first, last uint64) string {
	if first == last {
		return strconv.FormatUint(first, 10)
	}
	return fmt.Sprintf("%d to %d", first, last)
}

// requests describe the requests that carry no key.
var requests = map[kvpb.RequestKind]string{
	kvpb.RequestKind_OPEN_SESSION: "Open a session", kvpb.RequestKind_CLOSE_SESSION: "Close my session", kvpb.RequestKind_KEEP_ALIVE: "Keep my session alive",
	kvpb.RequestKind_SCAN: "List keys", kvpb.RequestKind_TABLE: "Which node leads which partition?",
}

// describeRequest describes a message between a client and a node.
func describeRequest(out *Message, payload []byte) {
	out.Kind, out.Answer = kindRequest, out.To < 0
	if out.Answer {
		var b kvpb.ResponseBatch
		out.Text = "Response"
		if b.UnmarshalVT(payload) == nil && len(b.Responses) > 0 && b.Responses[0].Code != kvpb.Code_OK {
			out.Text = "Rejected: " + strings.ToLower(strings.ReplaceAll(b.Responses[0].Code.String(), "_", " "))
		}
		return
	}
	var b kvpb.RequestBatch
	if b.UnmarshalVT(payload) != nil || len(b.Requests) == 0 {
		out.Text = "Request"
		return
	}
	r := b.Requests[0]
	out.Text = requests[r.Kind]
	if out.Text == "" {
		out.Text = "Request"
		if len(r.Ops) > 0 {
			out.Text = map[bool]string{true: "Write ", false: "Read "}[r.Kind == kvpb.RequestKind_WRITE] + show(r.Ops[0].Key)
		}
	}
	if n := len(b.Requests); n > 1 {
		out.Text += fmt.Sprintf(" and %d more", n-1)
	}
}

// meanings explain the outcomes.
var meanings = map[verdict.Outcome]string{
	verdict.Pass:     "Every guarantee held: no response was wrong, nothing was lost, and the cluster recovered after all faults had ended.",
	verdict.Violated: "A guarantee was violated: the cluster returned, decided or stored something wrong.",
	verdict.Stalled:  "No response was wrong, but the cluster did not recover in time after all faults had ended.",
	verdict.Unknown:  "Nothing wrong was found, but a check reached its limit, so it is not proven.",
	verdict.Vacuous:  "Nothing wrong was found, but that proves little: something that was to be tested did not happen.",
}
