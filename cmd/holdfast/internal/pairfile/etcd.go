package pairfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/kv/kvop"
)

// maxLeases bounds the number of etcd leases that are remembered.
const maxLeases = 1 << 20

// etcdDump is what is known about the output of etcdctl that has been read so far. The output of
// `etcdctl get` has only the IDs of leases. Their TTLs are known if the output of
// `etcdctl lease timetolive` precedes it in the file.
type etcdDump struct {
	// leases has the remaining TTL of each lease.
	leases map[int64]time.Duration
	// found is the number of keys that etcd found, of which etcdctl may have printed only a part.
	found int64
	// keys counts the keys, and values those that have a value.
	keys, values int
	// revision is the revision in the header. It is only read for Options.Records.
	revision int64
}

// integer decodes a number, which etcd's HTTP gateway writes as a string. A missing field is 0.
func integer(raw json.RawMessage) (int64, error) {
	if raw == nil {
		return 0, nil
	}
	return strconv.ParseInt(strings.Trim(string(raw), `"`), 10, 64)
}

// addLease records the output of `etcdctl lease timetolive -w json`.
func (d *etcdDump) addLease(fields object) error {
	id, idErr := integer(fields["id"])
	seconds, ttlErr := integer(fields["ttl"])
	switch {
	case idErr != nil || ttlErr != nil:
		return errors.New("the id and the ttl of an etcd lease must be integers")
	case len(d.leases) == maxLeases:
		return fmt.Errorf("the file has more than %d leases", maxLeases)
	case seconds < 0: // The lease has expired.
		return nil
	case d.leases == nil:
		d.leases = map[int64]time.Duration{}
	}
	// etcd rounds down, so 0 means less than a second.
	d.leases[id] = time.Duration(min(max(seconds, 1), int64(kvop.MaxPortableTTL/time.Second))) * time.Second
	return nil
}

// addResponse records the fields around a list of keys, which began after the given number of
// pairs.
func (d *etcdDump) addResponse(fields object, before int) {
	count, _ := integer(fields["count"]) // Without a count nothing is compared.
	d.found = max(d.found, int64(before)+count)
}

// pair decodes an etcd pair, whose key and value are base64.
func (d *etcdDump) pair(fields object) (p Pair, err error) {
	value := fields["value"] // etcd omits an empty value.
	if json.Unmarshal(fields["key"], &p.Key) != nil || value != nil && json.Unmarshal(value, &p.Value) != nil {
		return p, errors.New("the key and the value of an etcd pair must be base64")
	}
	d.keys++
	if value != nil {
		d.values++
	}
	if revision, err := integer(fields["mod_revision"]); err == nil && revision > 0 && revision < maxVersion {
		p.Version = uint64(revision)
	}
	// An ID that cannot be parsed was rounded by a tool on the way. The key still has a lease.
	if id, err := integer(fields["lease"]); id != 0 || err != nil {
		p.Lease, p.TTL = EtcdLease, d.leases[id]
	}
	return p, nil
}

// finish checks the whole file, which had the given number of pairs.
func (d *etcdDump) finish(pairs int, layout *Layout) error {
	if d.found > int64(pairs) {
		return fmt.Errorf("the file has only %d of the %d keys that etcdctl found: run it without --limit", pairs, d.found)
	}
	if d.keys > 0 && d.values == 0 {
		layout.note("all values are empty; if etcdctl was run with --keys-only, run it again without that flag")
	}
	return nil
}
