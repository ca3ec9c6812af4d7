package serve

import (
	"net/url"
	"os"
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
	listen, advertise, confirm, tlsDirs, certAuth []string
	progress                                      time.Duration
}

func (o *etcdOptions) addTo(f *pflag.FlagSet) {
	config.ListVar(f, &o.listen, EtcdFlag, nil,
		"serve keyspaces to etcd clients (comma-separated NAME=HOST:PORT); an address that other machines can reach requires --tls-dir, --etcd-tls-dir or --insecure")
	config.ListVar(f, &o.tlsDirs, "etcd-tls-dir", nil,
		"give keyspaces their own certificates (comma-separated NAME=DIR); DIR has ca.crt, and tls.crt and tls.key or server.crt and server.key, and may have ca.crl with revoked certificates")
	config.ListVar(f, &o.certAuth, "etcd-client-cert-auth", nil,
		"keyspaces with --etcd-tls-dir whose clients need a certificate even if they log in with a password (comma-separated)")
	config.ListVar(f, &o.advertise, "etcd-advertise", nil, "URLs that etcd clients find in the member list, if they differ from --etcd-listen (comma-separated NAME=URL)")
	config.ListVar(f, &o.confirm, "etcd-confirm", nil,
		"serve these keyspaces although their ports have served other ones, on this node or another (comma-separated NAME=PORT)")
	f.DurationVar(&o.progress, "etcd-progress-interval", etcd.DefaultProgressInterval, "interval of the progress notifications that etcd watches can ask for")
}

// keyspaces checks the settings, and returns the keyspaces to serve. The arguments are those of
// ParseKeyspace.
func (o *etcdOptions) keyspaces(closed, insecure bool, next string) (all []server.Keyspace, err error) {
	if len(o.listen) > 0 && o.progress < etcd.MinProgressInterval {
		return nil, exit.Usagef("the default is 10m", "--etcd-progress-interval must be at least %v, got %v", etcd.MinProgressInterval, o.progress)
	}
	dirs, err := o.parseTLSDirs()
	if err != nil {
		return nil, err
	}
	for i, setting := range o.listen {
		name, _ := cutKeyspace(setting)
		k, err := ParseKeyspace(setting, closed || dirs[name] != "", insecure, next)
		if err != nil {
			return nil, err
		}
		k.TLSDir = dirs[name]
		k.RequireCertificate = slices.Contains(o.certAuth, name)
		if slices.ContainsFunc(all, func(other server.Keyspace) bool { return other.Address == k.Address && portOf(k) != "0" }) {
			return nil, exit.Usagef("give each keyspace a port of its own", "--%s has the address %s twice", EtcdFlag, k.Address)
		}
		// NAME=A,B looks like two addresses of one keyspace.
		k.Guessed = setting == k.Address && i > 0 && (all[i-1].Name != DefaultKeyspace || all[i-1].Guessed)
		all = append(all, k)
	}
	for _, setting := range o.advertise {
		if err := advertise(all, setting); err != nil {
			return nil, err
		}
	}
	for _, setting := range o.confirm {
		if err := confirm(all, setting); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// parseTLSDirs returns the directories of --etcd-tls-dir by keyspace.
func (o *etcdOptions) parseTLSDirs() (map[string]string, error) {
	const example = "example: --etcd-listen k8s=:2379 --etcd-tls-dir k8s=/etc/kubernetes/pki/etcd"
	served := map[string]bool{}
	for _, setting := range o.listen {
		name, _ := cutKeyspace(setting)
		served[name] = true
	}
	paths := config.Reader{LookupEnv: os.LookupEnv, Warn: func(string) {}} // Its warnings concern earlier versions.
	dirs := map[string]string{}
	for _, setting := range o.tlsDirs {
		name, dir := cutKeyspace(setting)
		dir, err := paths.Path(dir)
		switch {
		case err != nil:
			return nil, exit.Usagef(example, "--etcd-tls-dir: %w", err)
		case !served[name]:
			return nil, exit.Usagef(example, "--etcd-tls-dir %q is for keyspace %q, which this node does not serve", setting, name)
		case dir == "" || dirs[name] != "":
			return nil, exit.Usagef(example, "--etcd-tls-dir needs exactly one directory for keyspace %q", name)
		}
		dirs[name] = dir
	}
	for _, name := range o.certAuth {
		if dirs[name] == "" {
			return nil, exit.Usagef(example+" --etcd-client-cert-auth k8s", "--etcd-client-cert-auth needs the name of a keyspace with --etcd-tls-dir, got %q", name)
		}
	}
	return dirs, nil
}

func portOf(k server.Keyspace) string { return etcd.BindingOf(k.Name, k.Address).Port }

// advertise applies an element of --etcd-advertise to the addresses of its keyspace.
func advertise(all []server.Keyspace, setting string) error {
	name, address := cutKeyspace(setting)
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Port() == "" || address != u.Scheme+"://"+u.Host {
		return exit.Usagef("example: --etcd-advertise k8s=https://node1.example.com:2379", "--etcd-advertise %q is not NAME=http://HOST:PORT or NAME=https://HOST:PORT", setting)
	}
	served := false
	for i, k := range all {
		switch {
		case k.Name == name && k.TLSDir != "" && u.Scheme != "https":
			return exit.Usagef("use https://", "--etcd-advertise %q has no TLS, which --etcd-tls-dir requires", setting)
		case k.Name == name:
			all[i].URL = address
			served = true
		case strings.HasSuffix(k.URL, "://"+u.Host):
			return exit.Usagef("give each keyspace a port of its own", "--etcd-advertise sends the clients of keyspaces %q and %q to %s", k.Name, name, u.Host)
		}
	}
	if !served {
		return exit.Usagef("add it to --etcd-listen, or correct the name", "--etcd-advertise names keyspace %q, which this node does not serve", name)
	}
	return nil
}

// confirm applies an element of --etcd-confirm. It names both the keyspace and the port, so it
// confirms no later mistake if it stays in the settings.
func confirm(all []server.Keyspace, setting string) error {
	name, port := cutKeyspace(setting)
	served := false
	for i, k := range all {
		if k.Name == name && portOf(k) == port {
			all[i].Confirmed = true
			served = true
		}
	}
	if !served {
		return exit.Usagef("example: --etcd-listen pg=127.0.0.1:2479 --etcd-confirm pg=2479", "--etcd-confirm %q is not a NAME=PORT of --%s", setting, EtcdFlag)
	}
	return nil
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
		return k, clientAddressError(EtcdFlag, err, "use a loopback address, e.g. --etcd-listen k8s=127.0.0.1:2379"+next)
	}
	return k, nil
}
