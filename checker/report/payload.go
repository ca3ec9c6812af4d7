package report

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/checker/events"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/linear"
)

// maxOperations is the maximum number of operations in a report, maxFaults that of listed faults.
const (
	maxOperations = 120_000
	maxFaults     = 2_000
	// maxTexts is the maximum size of all keys and values.
	maxTexts = 12 << 20
)

// outcomes are the names of the outcomes, from history.OK on.
var outcomes = []string{"ok", "failed", "unknown"}

// payload is the input of the page's script.
type payload struct {
	// Unit is "us" or "event"; End is the last time.
	Unit     string   `json:"unit"`
	End      int64    `json:"end"`
	Texts    []string `json:"texts"`
	Clients  []string `json:"clients"`
	Kinds    []string `json:"kinds"`
	Outcomes []string `json:"outcomes"`
	Ops      columns  `json:"ops"`
	// Omitted is the number of omitted operations; Weights is how many of an outcome each shown one
	// stands for.
	Omitted  int         `json:"omitted"`
	Weights  [3]float64  `json:"weights"`
	Nodes    int         `json:"nodes"`
	Groups   []groupInfo `json:"groups"`
	Roles    []string    `json:"roles"`
	Course   course      `json:"course"`
	Faults   []fault     `json:"faults"`
	Findings []named     `json:"findings"`
	Alarms   []alarm     `json:"alarms"`
	// Objects is set for a history of objects. The key of an operation is then the name of its
	// object, and its value is the description of the whole operation.
	Objects bool `json:"objects,omitempty"`
	// Run is set, together with Objects, if the operations have times and the nodes have no roles.
	Run bool `json:"run,omitempty"`

	ends *ends
}

type groupInfo struct {
	Name      string `json:"name"`
	Partition bool   `json:"partition"`
}

// named are the operations of a finding, by their positions in the columns.
type named struct {
	Op      int   `json:"op"`
	Related []int `json:"related"`
}

// alarm is the time of a violation.
type alarm struct {
	At   int64  `json:"at"`
	Text string `json:"text"`
}

// columns are the operations, with a column for each field. At is the time since the previous
// operation, Took the duration, or for one that never ended -1 minus the time that the client
// waited.
type columns struct {
	ID        []int64  `json:"id"`
	Client    []int    `json:"client"`
	Kind      []int    `json:"kind"`
	Outcome   []int    `json:"outcome"`
	At        []int64  `json:"at"`
	Took      []int64  `json:"took"`
	Key       []int    `json:"key"`
	Value     []int    `json:"value"`
	Expect    []int    `json:"expect"`
	Result    []int    `json:"result"`
	Error     []int    `json:"error"`
	Version   []uint64 `json:"version"`
	Node      []uint64 `json:"node"`
	Partition []uint64 `json:"partition"`
	Index     []uint64 `json:"index"`
	// Flags: 1 found, 2 swapped, 4 stale.
	Flags []int `json:"flags"`
	// Ref has the positions in the file of another tool, if the history came from such a file.
	Ref []string `json:"ref,omitempty"`
}

const (
	flagFound = 1 << iota
	flagSwapped
	flagStale
)

// fit calls fill with ever shorter texts, until they fit in a report.
func fit(fill func(*texts) *payload) (p *payload, t *texts) {
	for _, most := range []int{200, 64, 24, 10} {
		t = newTexts(most)
		p = fill(t)
		if t.size <= maxTexts {
			break
		}
	}
	p.Texts = t.list
	return p, t
}

// keep chooses the operations to show, among them those of the findings.
func keep(ops []history.Operation, findings []linear.Finding) []*history.Operation {
	name := map[history.OpID]bool{}
	for i := range findings {
		name[findings[i].Operation] = true
		for _, id := range beside(&findings[i]) {
			name[id] = true
		}
	}
	var kept []*history.Operation
	acknowledged := func(i int) bool { return ops[i].Outcome == history.OK }
	for _, i := range sample(len(ops), maxOperations, len(name), acknowledged, func(i int) bool { return name[ops[i].ID] }) {
		kept = append(kept, &ops[i])
	}
	return kept
}

// sample returns the indexes of at most so many of n operations: all of them if they fit. Otherwise
// it takes the required operations, whose number is reserved, then those that were not
// acknowledged, up to half of the room, and an even sample of the others.
func sample(n, most, reserved int, acknowledged, required func(i int) bool) []int {
	class := func(i int) int {
		if acknowledged(i) {
			return 0
		}
		return 1
	}
	var there, quota, seen [2]int
	for i := range n {
		there[class(i)]++
	}
	room := most - reserved
	quota[1] = min(there[1], max(room/2, room-there[0]))
	quota[0] = min(there[0], room-quota[1])
	kept := make([]int, 0, min(n, most))
	for i := range n {
		c := class(i)
		// Sample evenly: keep the n-th if its share of the quota grows.
		share := seen[c] * quota[c] / there[c]
		seen[c]++
		if n <= most || required(i) || seen[c]*quota[c]/there[c] > share {
			kept = append(kept, i)
		}
	}
	return kept
}

// beside are the operations to show next to a finding's: those that contradict it, or the related
// ones.
func beside(f *linear.Finding) []history.OpID {
	if len(f.Contradiction) == 0 {
		return f.Related
	}
	return slices.DeleteFunc(slices.Clone(f.Contradiction), func(id history.OpID) bool { return id == f.Operation })
}

func fill(d *Data, kept []*history.Operation, t *texts) *payload {
	c := clockOf(d.History, d.Events)
	p := &payload{Unit: "us", Nodes: d.Nodes, Roles: roles, Outcomes: outcomes}
	if c.byEvent {
		p.Unit = "event"
	}
	for k := history.Get; k <= history.PutIfAbsent; k++ {
		p.Kinds = append(p.Kinds, k.String())
	}
	p.End = lastTime(d, c)
	p.Groups = []groupInfo{}
	for _, g := range d.Groups {
		p.Groups = append(p.Groups, groupInfo{g.Name, g.Partition})
	}
	p.operations(kept, c, t)
	if len(d.History.Positions) > 0 {
		for _, op := range kept {
			p.Ops.Ref = append(p.Ops.Ref, d.History.Ref(op.ID))
		}
	}
	p.omit(d.History.Operations, kept)
	p.Course = readCourse(d.Events, d.Groups, c, t, p.End)
	p.Faults = faultsOf(d.Events, c, p.End)
	var leaders tally
	for _, s := range p.Course.Roles {
		if s[2] == int64(len(roles)-1) {
			leaders = append(leaders, s[4])
		}
	}
	p.ends = endsOf(d.History, leaders, c)
	for i := range p.Faults {
		p.Faults[i].meanwhile = p.ends.in(p.Faults[i].From, p.Faults[i].To)
	}
	p.alarm(d, kept, c)
	return p
}

func lastTime(d *Data, c clock) int64 {
	end := int64(1)
	for i := range d.History.Operations {
		_, to, _ := c.span(&d.History.Operations[i])
		end = max(end, to)
	}
	if d.Events != nil {
		for _, list := range [][]events.Event{d.Events.Before(), d.Events.After()} {
			if n := len(list); n > 0 {
				end = max(end, c.us(list[n-1].At))
			}
		}
	}
	return end + 1
}

func (p *payload) operations(kept []*history.Operation, c clock, t *texts) {
	last, o := int64(0), &p.Ops
	p.Clients, o.Client = numberClients(kept, func(op *history.Operation) uint64 { return op.Client })
	for _, op := range kept {
		from, to, open := c.span(op)
		took := to - from
		if open {
			took = -1 - took
		}
		o.ID = append(o.ID, int64(op.ID))
		o.Kind, o.Outcome = append(o.Kind, int(op.Kind-history.Get)), append(o.Outcome, int(op.Outcome-history.OK))
		o.At, o.Took = append(o.At, from-last), append(o.Took, took)
		last = from
		o.Key, o.Value = append(o.Key, t.quoted(op.Key)), append(o.Value, quotedIf(t, op.Kind.CarriesValue(), op.Value))
		o.Expect = append(o.Expect, expectation(t, op))
		seen, observed := op.Observed()
		o.Result, o.Error = append(o.Result, quotedIf(t, observed, seen)), append(o.Error, t.said(op.Error))
		o.Version, o.Node = append(o.Version, op.Result.Version), append(o.Node, op.Result.Node)
		o.Partition, o.Index = append(o.Partition, op.Result.Partition), append(o.Index, op.Result.Index)
		flags := 0
		for flag, on := range map[int]bool{flagFound: op.Result.Found || op.Result.FoundUnknown, flagSwapped: op.Result.Swapped, flagStale: op.Stale} {
			if on {
				flags |= flag
			}
		}
		o.Flags = append(o.Flags, flags)
	}
}

// numberClients returns the distinct clients in order, and for each operation its client's index.
func numberClients[Op any, Client int | uint64](ops []Op, clientOf func(Op) Client) (names []string, column []int) {
	var clients []Client
	for _, op := range ops {
		clients = append(clients, clientOf(op))
	}
	slices.Sort(clients)
	clients = slices.Compact(clients)
	for _, client := range clients {
		names = append(names, fmt.Sprint(client))
	}
	for _, op := range ops {
		i, _ := slices.BinarySearch(clients, clientOf(op))
		column = append(column, i)
	}
	return names, column
}

func quotedIf(t *texts, there bool, s string) int {
	if !there {
		return 0
	}
	return t.quoted(s)
}

// expectation is the condition of a conditional write.
func expectation(t *texts, op *history.Operation) int {
	switch op.Kind {
	case history.CASValue:
		return t.quoted(op.ExpectValue)
	case history.CASVersion:
		return t.add("version " + decimal(op.ExpectVersion))
	}
	return 0
}

// omit records how many operations are omitted, and the weights of the others.
func (p *payload) omit(all []history.Operation, kept []*history.Operation) {
	p.Omitted = len(all) - len(kept)
	var of, here [history.Unknown + 1]int
	for i := range all {
		of[all[i].Outcome]++
	}
	for _, op := range kept {
		here[op.Outcome]++
	}
	for o := history.OK; o <= history.Unknown; o++ {
		p.Weights[o-history.OK] = 1
		if here[o] > 0 {
			p.Weights[o-history.OK] = float64(of[o]) / float64(here[o])
		}
	}
}

// alarm records when oracles fired, and the operations of findings.
func (p *payload) alarm(d *Data, kept []*history.Operation, c clock) {
	at := make(map[history.OpID]int, len(kept)) // IDs need not be in the order of calls.
	for i, op := range kept {
		at[op.ID] = i
	}
	p.Findings, p.Alarms = []named{}, []alarm{}
	for i := range d.Findings {
		f := named{Op: at[d.Findings[i].Operation], Related: []int{}}
		for _, id := range beside(&d.Findings[i]) {
			f.Related = append(f.Related, at[id])
		}
		p.Findings = append(p.Findings, f)
	}
	for _, v := range d.Verdict.Violations {
		if v.At != 0 && !c.byEvent {
			p.Alarms = append(p.Alarms, alarm{c.us(v.At), v.Oracle})
		}
	}
}
