package serve

import (
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/keyspace"
	"github.com/holdfastdb/holdfast/kv/server"
)

const (
	// EtcdFlag is the setting that serves keyspaces to etcd's clients.
	EtcdFlag = "etcd-listen"
	// DefaultKeyspace is the keyspace of an address without a name.
	DefaultKeyspace = "default"

	etcdExample = "example: --etcd-listen k8s=127.0.0.1:2379"
)

// etcdOptions are the settings of etcd's API.
type etcdOptions struct {
	listen, advertise []string
	progress          time.Duration
}

func (o *etcdOptions) addTo(f *pflag.FlagSet) {
	config.ListVar(f, &o.listen, EtcdFlag, nil,
		"serve keyspaces to etcd clients (comma-separated NAME=HOST:PORT); an address that other machines can reach requires --tls-dir or --insecure")
	config.ListVar(f, &o.advertise, "etcd-advertise", nil, "URLs that etcd clients find in the member list, if they differ from --etcd-listen (comma-separated NAME=URL)")
	f.DurationVar(&o.progress, "etcd-progress-interval", etcd.DefaultProgressInterval, "interval of the progress notifications that etcd watches can ask for")
}

// keyspaces checks the settings, and returns the keyspaces to serve. The arguments are those of
// ParseKeyspace.
func (o *etcdOptions) keyspaces(closed, insecure bool, next string) (all []server.Keyspace, err error) {
	if len(o.listen) > 0 && o.progress < etcd.MinProgressInterval {
		return nil, exit.Usagef("the default is 10m", "--etcd-progress-interval must be at least %v, got %v", etcd.MinProgressInterval, o.progress)
	}
	find := func(name string) int {
		return slices.IndexFunc(all, func(k server.Keyspace) bool { return k.Name == name })
	}
	for _, setting := range o.listen {
		k, err := ParseKeyspace(setting, closed, insecure, next)
		if err != nil {
			return nil, err
		}
		if find(k.Name) >= 0 {
			return nil, exit.Usagef("give each address another keyspace, or listen on all addresses with NAME=:PORT", "--%s has keyspace %q twice", EtcdFlag, k.Name)
		}
		all = append(all, k)
	}
	for _, setting := range o.advertise {
		name, address := cutKeyspace(setting)
		u, err := url.Parse(address)
		switch at := find(name); {
		case err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Port() == "" || address != u.Scheme+"://"+u.Host:
			return nil, exit.Usagef("example: --etcd-advertise k8s=https://node1.example.com:2379", "--etcd-advertise %q is not NAME=http://HOST:PORT or NAME=https://HOST:PORT", setting)
		case at < 0:
			return nil, exit.Usagef("add it to --etcd-listen, or correct the name", "--etcd-advertise names keyspace %q, which this node does not serve", name)
		default:
			all[at].URL = address
		}
	}
	return all, nil
}

func cutKeyspace(setting string) (name, rest string) {
	if name, rest, named := strings.Cut(setting, "="); named {
		return name, rest
	}
	return DefaultKeyspace, setting
}

// ParseKeyspace parses NAME=HOST:PORT, of which the name may be left out. Like CheckRedis, it
// rejects an address that is exposed without TLS.
func ParseKeyspace(setting string, closed, insecure bool, next string) (k server.Keyspace, err error) {
	k.Name, k.Address = cutKeyspace(setting)
	if err := keyspace.CheckName(k.Name); err != nil {
		return k, exit.Usagef(etcdExample, "--%s: %w", EtcdFlag, err)
	}
	if k.Address == "" || strings.Contains(k.Address, "://") {
		return k, exit.Usagef(etcdExample, "--%s %q needs an address of the form HOST:PORT", EtcdFlag, setting)
	}
	if err := checkListen("--"+EtcdFlag, k.Address); err != nil {
		return k, err
	}
	if err := server.CheckEtcdAddress(k.Address, closed, insecure); err != nil {
		return k, exit.Usagef("use a loopback address, e.g. --etcd-listen k8s=127.0.0.1:2379"+next, "--%s: %w", EtcdFlag, err)
	}
	return k, nil
}
