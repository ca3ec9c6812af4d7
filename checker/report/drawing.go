package report

import (
	_ "embed" // for the form of a drawing
	"fmt"
	"html/template"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/checker/txn"
)

//go:embed assets/drawing.html
var drawingHTML string

// drawing is a picture of the transactions of a finding: boxes below each other, each with an arrow
// to the one that must come later. The last arrow leads back to the first box.
type drawing struct {
	// What is the anomaly in words, and Message the whole finding.
	What, Message string
	// Whole is the length of the cycle without real time, if that is longer.
	Whole int
	// Note says what the cycle assumes.
	Note          string
	Cycle         bool
	Style         template.CSS // only for a page of its own
	Width, Height int
	// Right is where the text of boxes ends, and Track the width of their bars.
	Right, Track int
	Boxes        []box
	Arrows       []arrow
}

// box is a transaction, or says how many are left out.
type box struct {
	Y, Width, Height int
	Title, Client    string
	Lines            []line
	// Outcome is the color of the bar that shows when the transaction ran: from Left, in the order
	// of the events of the finding. Length is 0 if there is no bar.
	Outcome           string
	Left, Top, Length int
}

// line is a line of text; Y is its place in the box.
type line struct {
	Y    int
	Text string
}

type arrow struct {
	Path, Head string
	Back       bool
	Y          int // of the reason
	Reason     string
}

// Sizes of a drawing, in pixels on a narrow screen. The lane is for the arrow back.
const (
	drawingWidth = 330
	laneWidth    = 22
	boxWidth     = drawingWidth - laneWidth
	boxMargin    = 10
	titleHeight  = 24
	lineHeight   = 17
	barHeight    = 14
	arrowHeight  = 36
)

const (
	// maxBoxes is the maximum number of boxes in a drawing, maxLines that of operations in a box.
	maxBoxes = 8
	maxLines = 5
	// maxColumns is how many characters fit in a line, and maxQuoted how many of a key or value.
	maxColumns = 40
	maxQuoted  = 16
)

// transaction is a transaction or a single operation of a finding.
type transaction struct {
	name, client string
	ops          []history.TxnOp
	outcome      history.Outcome
	call, back   int64
	// keys lists the keys in the reasons that concern this transaction. reason says why it precedes
	// the next transaction.
	keys   []string
	reason string
}

// draw draws a finding.
func draw(h *history.History, f *txn.Finding) *drawing {
	d := &drawing{
		What: f.Name() + ": " + f.Meaning(), Message: plain(f.Message, maxMessage), Whole: f.Whole, Note: plain(f.Note, maxMessage), Cycle: len(f.Reasons) > 0,
		Width: drawingWidth, Right: boxWidth - boxMargin, Track: boxWidth - 2*boxMargin,
	}
	list := transactionsOf(h, f)
	var events []int64
	for i := range list {
		events = append(events, list[i].call, list[i].back)
	}
	at := ranks(events)
	left := 0
	if len(list) > maxBoxes {
		left = len(list) - maxBoxes + 1
		list = list[:maxBoxes-1]
	}
	for i := range list {
		x := &list[i]
		b := box{Title: x.name, Client: x.client, Outcome: x.outcome.String()}
		if x.outcome != history.OK {
			b.Client += ", " + b.Outcome
		}
		for _, text := range x.lines() {
			b.Lines = append(b.Lines, line{Text: text})
		}
		if len(list) > 1 {
			b.Left = boxMargin + d.Track*at(x.call)/100
			b.Length = max(2, boxMargin+d.Track*at(x.back)/100-b.Left)
		}
		d.add(b, x.reason)
	}
	if left > 0 {
		d.add(box{Title: fmt.Sprintf("%d more transactions", left)}, "")
	}
	d.close()
	return d
}

// add adds a box below the others, with the arrow that leaves it.
func (d *drawing) add(b box, reason string) {
	switch {
	case d.Cycle && len(d.Boxes) > 0:
		d.Height += arrowHeight
	case len(d.Boxes) > 0:
		d.Height += boxMargin
	}
	b.Y, b.Width, b.Height = d.Height, boxWidth, titleHeight+4
	for i := range b.Lines {
		b.Lines[i].Y = titleHeight + i*lineHeight + 12
	}
	b.Height += len(b.Lines) * lineHeight
	if b.Length > 0 {
		b.Top = b.Height
		b.Height += barHeight
	}
	d.Boxes = append(d.Boxes, b)
	d.Height += b.Height
	if d.Cycle {
		end := d.Height + arrowHeight
		d.Arrows = append(d.Arrows, arrow{
			Path: fmt.Sprintf("M20 %dV%d", d.Height, end-8), Head: fmt.Sprintf("M20 %dl-5 -8h10z", end),
			Y: d.Height + 7, Reason: reason,
		})
	}
}

// close leads the last arrow back to the first box.
func (d *drawing) close() {
	if !d.Cycle {
		return
	}
	a, top, lane := &d.Arrows[len(d.Arrows)-1], titleHeight/2, drawingWidth-6
	a.Path = fmt.Sprintf("M20 %dv%dH%dV%dH%d", d.Height, arrowHeight-8, lane, top, boxWidth+8)
	a.Head = fmt.Sprintf("M%d %dl8 -5v10z", boxWidth, top)
	a.Back = true
	d.Height += arrowHeight
}

// ranks returns where an event is among others, in percent.
func ranks(events []int64) func(event int64) int {
	slices.Sort(events)
	events = slices.Compact(events)
	return func(event int64) int {
		i, _ := slices.BinarySearch(events, event)
		return 100 * i / max(1, len(events)-1)
	}
}

// transactionsOf finds what a finding names. A cycle begins with the earliest call.
func transactionsOf(h *history.History, f *txn.Finding) []transaction {
	list, byID := make([]transaction, len(f.Transactions)), transactionsByID(h, f.Transactions)
	for i, id := range f.Transactions {
		x := byID[id]
		if f.Key != "" {
			x.keys = append(x.keys, f.Key)
		}
		if len(f.Reasons) > 0 {
			before, next := f.Reasons[(i+len(f.Reasons)-1)%len(f.Reasons)], f.Reasons[i]
			x.reason = reasonOf(next)
			x.keys = slices.DeleteFunc([]string{before.Key, next.Key}, func(key string) bool { return key == "" })
		}
		list[i] = x
	}
	first := 0
	for i := range list {
		if list[i].call < list[first].call {
			first = i
		}
	}
	return slices.Concat(list[first:], list[:first])
}

// transactionsByID looks up transactions and single operations in one pass over the history, whose
// IDs need not be in the order of calls. An unknown ID gets only a name.
func transactionsByID(h *history.History, ids []history.OpID) map[history.OpID]transaction {
	byID := make(map[history.OpID]transaction, len(ids))
	for _, id := range ids {
		byID[id] = transaction{name: fmt.Sprintf("transaction %d", id)}
	}
	for i := range h.Operations {
		op := &h.Operations[i]
		if _, wanted := byID[op.ID]; wanted {
			byID[op.ID] = transaction{name: "operation " + h.Ref(op.ID), client: fmt.Sprintf("client %d", op.Client), ops: asTxn(op), outcome: op.Outcome, call: op.Call, back: op.Return}
		}
	}
	for i := range h.Transactions {
		t := &h.Transactions[i]
		if _, wanted := byID[t.ID]; wanted {
			byID[t.ID] = transaction{name: "transaction " + h.Ref(t.ID), client: fmt.Sprintf("client %d", t.Client), ops: t.Ops, outcome: t.Outcome, call: t.Call, back: t.Return}
		}
	}
	return byID
}

// asTxn is a single operation as one of a transaction. A conditional write whose condition was not
// met is a read.
func asTxn(op *history.Operation) []history.TxnOp {
	r := &op.Result
	read := history.TxnOp{Kind: history.Get, Key: op.Key, Found: r.Found, Value: r.Value, Version: r.Version}
	write := history.TxnOp{Kind: op.Kind, Key: op.Key, Value: op.Value, Found: r.Found, FoundUnknown: r.FoundUnknown, Version: r.Version}
	switch {
	case op.Kind == history.Get, op.Kind.Conditional() && op.Outcome == history.OK && !r.Swapped:
		return []history.TxnOp{read}
	case op.Kind.Conditional():
		write.Kind = history.Put
	}
	return []history.TxnOp{write}
}

// lines describe what a transaction read and wrote of the keys that matter, or of all if there are
// none.
func (x *transaction) lines() []string {
	var lines []string
	for i := range x.ops {
		lines = append(lines, x.line(&x.ops[i])...)
	}
	if more := len(lines) - maxLines; more > 0 {
		lines = append(lines[:maxLines-1], fmt.Sprintf("and %d more", more+1))
	}
	return lines
}

func (x *transaction) line(op *history.TxnOp) []string {
	if op.Kind == history.Scan {
		return x.scanned(op)
	}
	if len(x.keys) > 0 && !slices.Contains(x.keys, op.Key) {
		return nil
	}
	key := short(op.Key)
	text := "read " + key
	switch {
	case op.Kind == history.Put:
		text = "wrote " + key + " = " + short(op.Value)
	case op.Kind == history.Append:
		text = "appended " + short(op.Value) + " to " + key
	case x.outcome != history.OK:
		text = op.Kind.String() + " " + key
	case op.Kind == history.Erase && (op.Found || op.FoundUnknown):
		text = "erased " + key
	case !op.Found:
		text += " = missing"
	default:
		text += " = " + valueOf(op.Value, op.List)
	}
	if op.Version > 0 {
		text += ", version " + decimal(op.Version)
	}
	return []string{clip(text, maxColumns)}
}

// scanned describes what a scan found of the keys that matter.
func (x *transaction) scanned(op *history.TxnOp) []string {
	if x.outcome != history.OK {
		return []string{"scan " + short(op.Key)}
	}
	var lines []string
	for _, key := range slices.Compact(slices.Sorted(slices.Values(x.keys))) {
		if !strings.HasPrefix(key, op.Key) {
			continue
		}
		text := "- " + short(key) + " = missing"
		for i := range op.Pairs {
			if p := &op.Pairs[i]; p.Key == key {
				text = "- " + short(key) + " = " + valueOf(p.Value, p.List)
			}
		}
		lines = append(lines, clip(text, maxColumns))
	}
	if len(lines) > 0 || len(x.keys) == 0 {
		lines = slices.Insert(lines, 0, "scanned "+short(op.Key))
	}
	return lines
}

// valueOf is a value, or the end of a list.
func valueOf(value string, list []string) string {
	if len(list) == 0 {
		return short(value)
	}
	last := short(list[len(list)-1])
	if len(list) == 1 {
		return "[" + last + "]"
	}
	return fmt.Sprintf("[%d more, %s]", len(list)-1, last)
}

// short quotes a key or value. If it is long, only its beginning and end are left, since keys often
// differ at the end.
func short(s string) string {
	const half = maxQuoted / 2
	if len(s) > 8*maxQuoted {
		s = s[:4*maxQuoted] + s[len(s)-4*maxQuoted:]
	}
	runes := []rune(strconv.QuoteToGraphic(s))
	if len(runes) <= maxQuoted {
		return string(runes)
	}
	return string(runes[:half]) + "…" + string(runes[len(runes)-half+1:])
}

// clip shortens a text to so many characters.
func clip(s string, most int) string {
	runes := []rune(s)
	if len(runes) <= most {
		return s
	}
	return string(runes[:most-1]) + "…"
}

var drawingTemplate = template.Must(template.New("picture").Parse(drawingHTML))

// WriteTransactions writes an HTML page with the picture of one finding.
func WriteTransactions(w io.Writer, h *history.History, f *txn.Finding) error {
	d := draw(h, f)
	d.Style = template.CSS(style)
	return drawingTemplate.Execute(w, d)
}
