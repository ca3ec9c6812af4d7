package keyops

import (
	"fmt"
	"unicode/utf8"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/client"
)

// PutJSON is the JSON output of a put.
type PutJSON struct {
	Key     style.Blob `json:"key"`
	Version uint64     `json:"version"`
}

// DeleteJSON is the JSON output of a delete.
type DeleteJSON struct {
	Key   style.Blob `json:"key"`
	Found bool       `json:"found"`
}

// DeletePrefixJSON is the JSON output of a delete of all keys with a prefix.
type DeletePrefixJSON struct {
	Prefix  style.Blob `json:"prefix"`
	Deleted int        `json:"deleted"`
}

// KeyJSON is a key in the JSON output of a scan without values.
type KeyJSON struct {
	Key     style.Blob `json:"key"`
	Version uint64     `json:"version"`
}

// IncrementJSON is the JSON output of an increment.
type IncrementJSON struct {
	Key     style.Blob `json:"key"`
	Value   int64      `json:"value"`
	Version uint64     `json:"version"`
}

// GetJSON is the JSON output of a get.
type GetJSON struct {
	Key     style.Blob  `json:"key"`
	Found   bool        `json:"found"`
	Value   *style.Blob `json:"value,omitempty"`
	Version uint64      `json:"version,omitempty"`
	LagMS   uint64      `json:"lag_ms,omitempty"`
}

// NewGetJSON returns the JSON output for a key that was read.
func NewGetJSON(key []byte, r *client.ItemResult) GetJSON {
	j := GetJSON{Key: key, Found: r.Found}
	if r.Found {
		value := style.Blob(r.Value)
		j.Value, j.Version = &value, r.Version
	}
	return j
}

// SwapJSON is the JSON output of a compare-and-set.
type SwapJSON struct {
	Key     style.Blob  `json:"key"`
	Swapped bool        `json:"swapped"`
	Version uint64      `json:"version,omitempty"`
	Found   bool        `json:"found,omitempty"`
	Value   *style.Blob `json:"actual_value,omitempty"`
}

// NewSwapJSON returns the JSON output of a compare-and-set.
func NewSwapJSON(key []byte, r *client.Result) SwapJSON {
	j := SwapJSON{Key: key, Swapped: !r.ConditionFailed, Version: r.Version}
	if r.ConditionFailed && r.Found {
		value := style.Blob(r.Value)
		j.Found, j.Value = true, &value
	}
	return j
}

// ActualState describes a key whose condition failed. The text follows the name of the key.
func ActualState(r *client.ItemResult) string {
	if !r.Found {
		return "does not exist"
	}
	return fmt.Sprintf("is at version %d, value %s", r.Version, style.Quote(string(r.Value)))
}

// PairJSON is the JSON output for a key that a scan found.
type PairJSON struct {
	Key     style.Blob `json:"key"`
	Value   style.Blob `json:"value"`
	Version uint64     `json:"version"`
}

// NewPairJSON returns the JSON output for a key that a scan found.
func NewPairJSON(p *client.Pair) PairJSON {
	return PairJSON{Key: p.Key, Value: p.Value, Version: p.Version}
}

// Line formats a key and its value as one line, separated by a tab. Both are quoted if they would
// break the line. Long values are truncated on a terminal.
func Line(key, value []byte, terminal bool) string {
	const maxShown = 200
	if terminal && len(value) > maxShown {
		end := maxShown
		for end > maxShown-utf8.UTFMax && !utf8.RuneStart(value[end]) {
			end--
		}
		return fmt.Sprintf("%s\t%s... (%s bytes)", style.Line(key), style.Line(value[:end]), style.Count(int64(len(value))))
	}
	return style.Line(key) + "\t" + style.Line(value)
}
