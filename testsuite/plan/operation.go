package plan

import (
	"github.com/holdfastdb/holdfast/checker/history"
)

// Keys returns the keys of all operations, in the order of their first use.
func (p *Plan) Keys() []string {
	var keys []string
	known := make(map[string]bool)
	know := func(key string) {
		if !known[key] {
			known[key], keys = true, append(keys, key)
		}
	}
	for i := range p.Operations {
		know(p.Operations[i].Key)
		for _, item := range p.Operations[i].Also {
			know(item.Key)
		}
	}
	return keys
}

// Input returns what the client requests. Conditions use what the client last saw of the key, so
// that many of them hold and many fail.
func (op *Operation) Input(seen history.Result) history.Input {
	in := history.Input{Kind: op.Kind, Key: op.Key, Value: op.Value, Stale: op.Stale}
	switch op.Kind {
	case history.CASVersion:
		in.ExpectVersion = max(seen.Version, 1)
	case history.CASValue:
		in.ExpectValue = seen.Value
		if in.ExpectValue == "" {
			in.ExpectValue = "never written"
		}
	}
	return in
}

// FewKeys is the number of keys that every client writes and reads at the end of a run.
const FewKeys = 16

// MaxScanPage limits the number of keys in a page of a scan.
const MaxScanPage = 1000
