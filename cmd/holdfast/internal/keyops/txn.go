package keyops

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
)

// Txn is a transaction together with its result.
type Txn struct {
	// Applied reports whether all conditions held.
	Applied bool
	// Items are the conditions and operations, and Results has one entry for each.
	Items   []client.Item
	Results []client.ItemResult
}

// NewTxn combines the items of a Client.Batch with its result.
func NewTxn(items []client.Item, res *client.Result) *Txn {
	return &Txn{Applied: !res.ConditionFailed, Items: items, Results: res.Items}
}

// TxnJSON is the JSON output of a transaction.
type TxnJSON struct {
	Applied bool `json:"applied"`
	// Results has an entry for each item that is not a condition, in the format of its command.
	Results []any `json:"results,omitempty"`
	// Unmet are the keys whose conditions did not hold.
	Unmet []GetJSON `json:"unmet,omitempty"`
}

// JSON returns the JSON output.
func (t *Txn) JSON() TxnJSON {
	j := TxnJSON{Applied: t.Applied}
	if !t.Applied {
		if unmet, certain := t.unmet(); certain {
			for _, i := range unmet {
				j.Unmet = append(j.Unmet, NewGetJSON(t.Items[i].Key, &t.Results[i]))
			}
		}
		return j
	}
	for i := range t.Items {
		it, r := &t.Items[i], &t.Results[i]
		switch it.Kind {
		case client.KindPut, client.KindCASVersion, client.KindPutIfAbsent:
			j.Results = append(j.Results, PutJSON{Key: it.Key, Version: r.Version})
		case client.KindGet:
			j.Results = append(j.Results, NewGetJSON(it.Key, r))
		case client.KindDelete:
			j.Results = append(j.Results, DeleteJSON{Key: it.Key, Found: r.Found})
		case client.KindIncrement:
			sum, _ := strconv.ParseInt(string(r.Value), 10, 64)
			j.Results = append(j.Results, IncrementJSON{Key: it.Key, Value: sum, Version: r.Version})
		}
	}
	return j
}

// Lines returns the text output, and the keys that were to be read or deleted but do not exist.
func (t *Txn) Lines(terminal bool) (lines, missing []string) {
	for i := range t.Items {
		it, r := &t.Items[i], &t.Results[i]
		switch {
		case it.Kind == client.KindPut, it.Kind == client.KindCASVersion, it.Kind == client.KindPutIfAbsent:
			lines = append(lines, fmt.Sprintf("OK %s (version %d)", style.Line(it.Key), r.Version))
		case it.Kind == client.KindIncrement, it.Kind == client.KindGet && r.Found:
			lines = append(lines, Line(it.Key, r.Value, terminal))
		case it.Kind == client.KindDelete && r.Found:
			lines = append(lines, "Deleted "+style.Line(it.Key))
		case it.Kind == client.KindDelete, it.Kind == client.KindGet:
			missing = append(missing, style.Line(it.Key))
		}
	}
	return lines, missing
}

// unmet returns the conditions that did not hold. The response has the value of each such key
// that exists, but does not distinguish a missing key from a condition that held. If several
// conditions are candidates, certain is false.
func (t *Txn) unmet() (items []int, certain bool) {
	var absent []int
	for i := range t.Items {
		switch {
		case t.Results[i].Found:
			items = append(items, i)
		case t.Items[i].Kind == client.KindRequireVersion, t.Items[i].Kind == client.KindRequireValue:
			absent = append(absent, i)
		}
	}
	if len(items) == 0 {
		return absent, len(absent) == 1
	}
	return items, true
}

// Unmet describes the conditions that did not hold.
func (t *Txn) Unmet() string {
	items, certain := t.unmet()
	var why []string
	for _, i := range items {
		key := style.Bytes(t.Items[i].Key)
		if !certain {
			why = append(why, key)
			continue
		}
		why = append(why, key+" "+ActualState(&t.Results[i]))
	}
	if !certain {
		return strings.Join(why, " or ") + " does not exist"
	}
	return strings.Join(why, ", ")
}
