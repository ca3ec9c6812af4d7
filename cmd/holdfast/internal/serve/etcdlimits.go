package serve

import (
	"math"
	"strconv"

	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/keyspace"
)

// etcdLimitOptions are the limits on the requests of etcd's clients.
type etcdLimitOptions struct {
	bytes  string
	txnOps int
}

func (o *etcdLimitOptions) addTo(f *pflag.FlagSet) {
	f.StringVar(&o.bytes, "etcd-max-request-bytes", strconv.Itoa(keyspace.DefaultRequest), "largest request that this node accepts from etcd clients (up to 16MiB)")
	f.IntVar(&o.txnOps, "etcd-max-txn-ops", keyspace.DefaultTxnOps, "most operations in a transaction that this node accepts from etcd clients (up to 65536)")
}

func (o *etcdLimitOptions) parse() (limits etcd.RequestLimits, err error) {
	const example = "example: --etcd-max-request-bytes 10MiB --etcd-max-txn-ops 16384"
	if o.bytes != "" {
		size, err := style.ParseSize(o.bytes)
		if err != nil {
			return limits, exit.Usagef(example, "--etcd-max-request-bytes %q: %w", o.bytes, err)
		}
		limits.Bytes = int(min(size, math.MaxInt))
	}
	limits.TxnOps = o.txnOps
	if err := limits.Check(); err != nil {
		return limits, exit.Usagef(example, "%w", err)
	}
	return limits, nil
}
