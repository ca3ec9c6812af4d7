package pairfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/kvop"
)

// Exported is one line of an export. The format has no other kind of line, so that tools such as jq
// can rely on every line having a key.
type Exported struct {
	Key     style.Blob `json:"key"`
	Value   style.Blob `json:"value"`
	Version uint64     `json:"version"`
	// TTLMS is the time that the key or its lease had left, in milliseconds.
	TTLMS  int64 `json:"ttl_ms,omitempty"`
	Leased bool  `json:"leased,omitempty"`
}

// maxVersion bounds the versions that are taken from a file. No cluster assigns higher ones, and an
// import must not raise a cluster's versions beyond what JavaScript and jq can represent.
const maxVersion = 1 << 53

// exportedFields are the fields of Exported, and "found" of `holdfast get -o json`.
var exportedFields = []string{"key", "value", "version", "ttl_ms", "leased", "found"}

var (
	errNoPair = errors.New(`no pair: write {"key":"...","value":"..."}`)
	errConsul = errors.New("this looks like a Consul export, whose values are base64: " +
		"convert it with jq -c '.[] | {key, value: {base64: .value}}', or else remove the field \"flags\"")
)

// exportedPair decodes a pair in the format of Exported.
func exportedPair(fields object, layout *Layout) (p Pair, err error) {
	key, value := fields["key"], fields["value"]
	switch {
	case key == nil || value == nil:
		return p, errNoPair
	case !utf8.Valid(key) || !utf8.Valid(value):
		return p, errors.New(`not UTF-8: name the file's encoding with --encoding, or write binary data as {"base64":"..."}`)
	case len(fields) == 3 && fields["flags"] != nil && json.Unmarshal(value, new([]byte)) == nil:
		return p, errConsul
	}
	if err := (*style.Blob)(&p.Key).UnmarshalJSON(key); err != nil {
		return p, fmt.Errorf("key: %w", err)
	}
	if err := (*style.Blob)(&p.Value).UnmarshalJSON(value); err != nil {
		return p, fmt.Errorf("value: %w", err)
	}
	if version := fields["version"]; version != nil && (json.Unmarshal(version, &p.Version) != nil || p.Version >= maxVersion) {
		p.Version = 0
		layout.note(`the field "version" is ignored where it is not a whole number below 2^53`)
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains(exportedFields, name) {
			layout.note("the field %s is ignored; import reads key, value, version, ttl_ms and leased", excerpt([]byte(name)))
		}
	}
	return p, readExpiry(fields, &p)
}

// readExpiry sets the TTL and the lease of an exported pair.
func readExpiry(fields object, p *Pair) error {
	var ms int64
	if raw := fields["ttl_ms"]; raw != nil {
		if json.Unmarshal(raw, &ms) != nil || ms < 0 || ms > kvop.MaxTTL.Milliseconds() {
			return fmt.Errorf("ttl_ms must be a whole number between 0 (no expiry) and %d, got %.40s", kvop.MaxTTL.Milliseconds(), raw)
		}
	}
	p.TTL = time.Duration(ms) * time.Millisecond
	var leased bool
	if raw := fields["leased"]; raw != nil && json.Unmarshal(raw, &leased) != nil {
		return fmt.Errorf("leased must be true or false, got %.40s", raw)
	}
	if leased {
		p.Lease = HoldfastLease
	}
	return nil
}
