package txn

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/verdict"
)

// Oracle is the name under which violations are reported.
const Oracle = "serializability"

// Anomaly is what is wrong with the transactions of a finding.
type Anomaly string

// The anomalies. Those with a G are Adya's.
const (
	// G0: transactions overwrote each other's writes in different orders.
	G0 Anomaly = "G0"
	// G1a: a value was read that only a failed transaction wrote.
	G1a Anomaly = "G1a"
	// G1b: a value was read that its transaction overwrote before it ended.
	G1b Anomaly = "G1b"
	// G1c: transactions read each other's writes in a cycle.
	G1c Anomaly = "G1c"
	// GSingle: a cycle with exactly one anti-dependency, in which a transaction saw some effects of
	// another one and missed others. Read skew and fractured reads are examples.
	GSingle Anomaly = "G-single"
	// GNonadjacent: a cycle with several anti-dependencies, no two of which are adjacent. Long fork
	// is an example. Snapshot isolation forbids it.
	GNonadjacent Anomaly = "G-nonadjacent"
	// G2: a cycle with adjacent anti-dependencies, such as write skew or a phantom. Snapshot
	// isolation allows it.
	G2 Anomaly = "G2"
	// LostUpdate: two transactions read the same version of a key, and both wrote the key.
	LostUpdate Anomaly = "lost-update"
	// Internal: a read contradicts the reads or writes of its own transaction.
	Internal Anomaly = "internal"
	// NeverWritten: a value was read that nobody wrote.
	NeverWritten Anomaly = "never-written"
	// WrongVersion: versions contradict the values.
	WrongVersion Anomaly = "wrong-version"
	// IncompatibleLists: two lists of one key were read, and neither is a prefix of the other, or
	// a list has the elements of one transaction out of order.
	IncompatibleLists Anomaly = "incompatible-lists"
	// Duplicate: a list has an element more often than it was appended.
	Duplicate Anomaly = "duplicate"
	// NoOrder: no order of the transactions explains their reads, but no single cycle shows that.
	NoOrder Anomaly = "no-order"
)

// Finding is a violation.
type Finding struct {
	Anomaly Anomaly
	// RealTime is set if the anomaly depends on which transactions had ended before others began.
	// It is never set for a history that was found not to be serializable.
	RealTime bool
	// Key is the key concerned; "" for a cycle.
	Key string
	// Transactions are the transactions involved. In a cycle, each precedes the next, and the last
	// precedes the first.
	Transactions []history.OpID
	// Because explains, for each transaction of a cycle, why it precedes the next.
	Because []string
	// Reasons is the machine-readable form of Because.
	Reasons []Reason
	// Related are other transactions that the explanation depends on.
	Related []history.OpID
	// Note, if not empty, is a sentence that completes the explanation of a cycle.
	Note string
	// Whole is the length of the original cycle, if Because uses real time only to be shorter.
	Whole int
	// Message is the finding in one line.
	Message string

	at int64 // ns
}

// Reason is why a transaction comes before the next one.
type Reason struct {
	Kind ReasonKind
	// Key is the key concerned; "" for Ended.
	Key string
}

// ReasonKind is a kind of reason.
type ReasonKind uint8

// The kinds of reasons.
const (
	// Ended: the transaction had ended when the next one began.
	Ended ReasonKind = iota
	// Overwritten: the transaction wrote a key before the next one wrote it.
	Overwritten
	// Seen: the next transaction read what this one wrote.
	Seen
	// Missed: the transaction read a key before the next one wrote it.
	Missed
)

// Name returns the name of the anomaly, followed by "with real time" if RealTime is set.
func (f *Finding) Name() string {
	if f.RealTime {
		return string(f.Anomaly) + " with real time"
	}
	return string(f.Anomaly)
}

// Meaning is the anomaly in plain words.
func (f *Finding) Meaning() string { return meanings[f.Anomaly] }

func (f *Finding) withoutRealTime() string {
	return fmt.Sprintf("without real time there is a cycle of %d transactions", f.Whole)
}

// Violation is the finding as an oracle's report.
func (f *Finding) Violation() verdict.Violation {
	aspect := string(f.Anomaly)
	if f.RealTime {
		aspect += "-real-time"
	}
	v := verdict.Violationf(Oracle, aspect, "%s", f.Message)
	v.At = f.at
	return *v
}

// report adds a finding that the problem's weakest level, and so every stronger level, forbids.
func (p *problem) report(f Finding, format string, args ...any) {
	p.reportFrom(p.weakest, f, format, args...)
}

// reportFrom adds a finding that l and all stronger levels forbid, unless it is a duplicate or
// there are already MaxFindings.
func (p *problem) reportFrom(l level, f Finding, format string, args ...any) {
	if p.full(l) || slices.ContainsFunc(p.findings[l], f.same) {
		return
	}
	f.Message = f.Name() + ": " + fmt.Sprintf(format, args...)
	p.findings[l] = append(p.findings[l], f)
}

func (p *problem) full(l level) bool { return len(p.findings[l]) >= p.options.MaxFindings }

// lostUpdate reports that a reader overwrote the same version as an earlier transaction.
func (p *problem) lostUpdate(first int32, r *read) {
	f := Finding{Anomaly: LostUpdate, Key: p.keys[r.key], Transactions: p.names(first, r.txn), at: max(p.returned(first), p.returned(r.txn))}
	p.reportFrom(snapshotIsolation, f, "%s and %s both read %s, and both wrote it", p.name(first), p.name(r.txn), p.keyAs(r.key, r.item))
}

// same reports whether two findings describe the same anomaly.
func (f *Finding) same(other Finding) bool {
	return f.Name() == other.Name() && f.Key == other.Key && slices.Equal(f.Transactions, other.Transactions)
}

// reportRead reports an anomaly of read i, with a message that begins with the reading
// transaction. other is a write that is involved, or open. Reads of transactions that were not
// acknowledged are ignored.
func (p *problem) reportRead(i int32, a Anomaly, other int32, format string, args ...any) {
	r := &p.reads[i]
	if p.txns[r.txn].outcome != history.OK {
		return
	}
	f := Finding{Anomaly: a, Key: p.keys[r.key], Transactions: p.names(r.txn), at: p.returned(r.txn)}
	if other >= 0 && p.writes[other].txn != r.txn {
		f.Transactions = append(f.Transactions, p.names(p.writes[other].txn)...)
	}
	p.report(f, "%s read %s, "+format, append([]any{p.name(r.txn), p.keyAs(r.key, r.item)}, args...)...)
}

// cyclic returns the finding for a cycle.
func (p *problem) cyclic(c cycle) Finding {
	f := Finding{Anomaly: c.anomaly, RealTime: c.level == strictSerializable, Whole: c.whole}
	var b strings.Builder
	fmt.Fprintf(&b, "%s: ", f.Name())
	for i, h := range c.hops {
		next := c.hops[(i+1)%len(c.hops)].from
		f.Transactions = append(f.Transactions, p.names(h.from)...)
		f.Because, f.Reasons = append(f.Because, p.because(h, next)), append(f.Reasons, p.reason(h))
		f.at = max(f.at, p.returned(h.from))
		if i > 0 {
			b.WriteString("; ")
		}
		b.WriteString(f.Because[i])
	}
	b.WriteString("; so none of them can be the first")
	if f.Whole > 0 {
		fmt.Fprintf(&b, " (%s)", f.withoutRealTime())
	}
	f.Message = b.String()
	return f
}

// noOrder returns the finding for transactions that the search has shown to contradict each other.
func (p *problem) noOrder(core []int32, realTime bool) Finding {
	shown := core[:min(len(core), 2*maxShown)]
	f := Finding{Anomaly: NoOrder, RealTime: realTime, Transactions: p.names(shown...)}
	names := make([]string, len(shown))
	for i, t := range shown {
		names[i], f.at = p.name(t), max(f.at, p.returned(t))
	}
	if more := len(core) - len(shown); more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	f.Message = fmt.Sprintf("%s: every order of the transactions contradicts a read or a version of %s", f.Name(), strings.Join(names, ", "))
	return f
}

// because says why a transaction comes before the next one.
func (p *problem) because(h hop, next int32) string {
	one, other, key := p.name(h.from), p.name(next), ""
	if h.fact != rt {
		key = quote(p.keys[h.key])
	}
	if h.fact == still {
		return fmt.Sprintf("%s wrote %s before %s did, whose value was still there later", one, key, other)
	}
	switch h.fact &^ rt {
	case ww | implied:
		return fmt.Sprintf("%s read and wrote %s before %s wrote it", one, key, other)
	case ww:
		return fmt.Sprintf("%s wrote %s before %s did", one, key, other)
	case wr:
		return fmt.Sprintf("%s read what %s wrote to %s", other, one, key)
	case rw:
		return fmt.Sprintf("%s read %s before %s wrote it", one, key, other)
	}
	return fmt.Sprintf("%s had ended when %s began", one, other)
}

func (p *problem) reason(h hop) Reason {
	switch h.fact &^ (rt | implied) {
	case ww:
		return Reason{Overwritten, p.keys[h.key]}
	case wr:
		return Reason{Seen, p.keys[h.key]}
	case rw:
		return Reason{Missed, p.keys[h.key]}
	}
	return Reason{Kind: Ended}
}

// name formats a transaction or a single operation for messages.
func (p *problem) name(t int32) string {
	if p.txns[t].source < 0 {
		return "operation " + p.h.Ref(p.names(t)[0])
	}
	return "transaction " + p.h.Ref(p.names(t)[0])
}

// names returns the ids that the transactions have in the history.
func (p *problem) names(txns ...int32) []history.OpID {
	ids := make([]history.OpID, len(txns))
	for i, t := range txns {
		if at := p.txns[t].source; at < 0 {
			ids[i] = p.h.Operations[^at].ID
		} else {
			ids[i] = p.h.Transactions[at].ID
		}
	}
	return ids
}

func (p *problem) returned(t int32) int64 {
	if at := p.txns[t].source; at < 0 {
		return p.h.Operations[^at].ReturnTime
	} else {
		return p.h.Transactions[at].ReturnTime
	}
}

// keyAs formats a key together with the state that a read saw.
func (p *problem) keyAs(key, what int32) string {
	switch what {
	case absent:
		return quote(p.keys[key]) + " as missing"
	case something:
		return quote(p.keys[key]) + " as present"
	}
	return quote(p.keys[key]) + " as " + describeItem(&p.items[what])
}

func describeItem(it *item) string {
	s := quote(it.value)
	switch {
	case len(it.list) > 0:
		s = describeList(it.list)
	case it.anything:
		s = "a value"
	}
	return s + describeVersion(it.version)
}

func describeWrite(w *write) string {
	if w.kind == history.Erase {
		return "missing" + describeVersion(w.version)
	}
	return quote(w.value) + describeVersion(w.version)
}

func describeVersion(v uint64) string {
	if v == 0 {
		return ""
	}
	return fmt.Sprintf(" with version %d", v)
}

// maxElements bounds how much of a list is shown.
const maxElements = 16

func describeList(list []string) string {
	var parts []string
	if more := len(list) - maxElements; more > 0 {
		parts = append(parts, fmt.Sprintf("%d more", more))
		list = list[more:]
	}
	for _, e := range list {
		parts = append(parts, quote(e))
	}
	return "[" + strings.Join(parts, " ") + "]"
}

// quote quotes a key or value, and truncates it if it is long.
func quote(s string) string {
	const most = 64
	if len(s) > most {
		return fmt.Sprintf("%q and %d more bytes", s[:most], len(s)-most)
	}
	return fmt.Sprintf("%q", s)
}
