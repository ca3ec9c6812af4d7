package bench

import (
	"fmt"
	"slices"
	"time"
)

// Mix says which operations are sent.
type Mix string

// The mixes.
const (
	Puts  Mix = "put"
	Gets  Mix = "get"
	Mixed Mix = "mixed"
	// All adds deletes and compare-and-sets.
	All Mix = "all"
)

// Options say what to measure.
type Options struct {
	Mix Mix
	// Reads is the share of gets of Mixed and All, 0 to 1.
	Reads float64
	// Clients is the number of concurrent operations.
	Clients int
	// Duration of the measurement.
	Duration time.Duration
	// Rate in operations per second; 0 is a closed loop.
	Rate float64
	// KeySize and ValueSize in bytes. In recorded runs both may be longer, to be unique.
	KeySize, ValueSize int
	// Prefix is put before every key.
	Prefix string
	// Keys is the number of different keys.
	Keys int
	// Timeout of each operation.
	Timeout time.Duration
	// Seed of the choice of keys and operations.
	Seed uint64
	// Prefill stores every key before a measurement with gets that is not recorded.
	Prefill bool
	// Record keeps the history.
	Record bool
}

// Check returns an error that names the first option that is out of range.
func (o *Options) Check() error {
	for _, option := range []struct {
		name string
		ok   bool
		must string
		got  any
	}{
		{"ops", slices.Contains([]Mix{Puts, Gets, Mixed, All}, o.Mix), "one of put, get, mixed, all", o.Mix},
		{"clients", o.Clients >= 1 && o.Clients <= 1<<16, "1 to 65536", o.Clients},
		{"duration", o.Duration > 0, "positive", o.Duration},
		{"rate", o.Rate >= 0, "positive, or 0 for a closed loop", o.Rate},
		{"keys", o.Keys >= 1, "at least 1", o.Keys},
		{"key-size", o.KeySize >= 1, "at least 1", o.KeySize},
		{"value-size", o.ValueSize >= 0, "at least 0", o.ValueSize},
		{"reads", o.Reads >= 0 && o.Reads <= 1, "0 to 1", o.Reads},
		{"timeout", o.Timeout > 0, "positive", o.Timeout},
	} {
		if !option.ok {
			return fmt.Errorf("--%s must be %s, got %v", option.name, option.must, option.got)
		}
	}
	return nil
}

// reads is the share of gets of this mix.
func (o *Options) reads() float64 {
	switch o.Mix {
	case Puts:
		return 0
	case Gets:
		return 1
	}
	return o.Reads
}
