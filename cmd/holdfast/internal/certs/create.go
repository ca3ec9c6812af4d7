package certs

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// Options select the certificates to create.
type Options struct {
	// Cluster is the name of the cluster. If it is empty, the name is taken from the existing CA.
	Cluster string
	// Nodes are ID=HOST pairs. The others are names.
	Nodes, Users, Viewers, Operators []string
	// Dir gets a directory for each certificate, and CADir holds the CA.
	Dir, CADir string
	// Renew also renews every certificate of the cluster in Dir.
	Renew bool
}

// Made is a certificate that was created.
type Made struct {
	For       string    `json:"for"`
	Directory string    `json:"directory"`
	Expires   time.Time `json:"expires"`
}

// Command is `certs` with its subcommands.
func Command(streams *style.Streams, format *style.Format) *cobra.Command {
	c := &cobra.Command{
		Use:   "certs",
		Short: "Create and inspect certificates for encryption and authentication",
		Args:  exit.Args(0, 0),
		RunE:  func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(createCommand(streams, format), showCommand(streams, format))
	return c
}

func createCommand(streams *style.Streams, format *style.Format) *cobra.Command {
	var o Options
	c := &cobra.Command{
		Use:   "create",
		Short: "Create certificates for nodes, users, viewers and operators",
		Long: "Create a certificate for each name, each in its own directory for --tls-dir. The first call also creates the\n" +
			"cluster's certificate authority (CA) and a certificate for an operator. Later calls add or renew certificates.\n\n" +
			"A renewal replaces tls.crt and tls.key, and keeps ca.crt. Nothing is written if that ca.crt would not accept the new\n" +
			"certificate. To start replacing the CA, give a new --ca-dir and no names.\n\n" +
			"Keep the CA directory (--ca-dir) on a safe machine: anyone with its key has full access to the cluster.\n\n" +
			"Operators may do everything, users may read and write keys (see `holdfast access`), and viewers may see the state of\n" +
			"the cluster but no keys.",
		Example: "  holdfast certs create --cluster mine --nodes 1=10.0.0.1,2=10.0.0.2,3=10.0.0.3\n" +
			"  holdfast certs create --nodes 4=10.0.0.4 --users app1,app2\n" +
			"  holdfast certs create --renew",
		Args: exit.Args(0, 0),
		RunE: func(*cobra.Command, []string) error {
			made, first, err := Create(o, time.Now())
			if err != nil {
				return err
			}
			if behind := distrusting(o.Dir, made, time.Now()); len(behind) > 0 {
				streams.Talk("Warning: the new certificates are rejected by %s. Append %s to the ca.crt there before you use them.",
					strings.Join(behind, ", "), filepath.Join(o.CADir, secure.CAFile))
			}
			if *format == style.JSON {
				return style.PrintJSON(streams.Out, append([]Made{}, made...))
			}
			for _, m := range made {
				fmt.Fprintf(streams.Out, "%s  %s  until %s\n", m.Directory, m.For, m.Expires.Format(time.DateOnly))
			}
			o.advise(streams, made, first)
			return nil
		},
	}
	f := c.Flags()
	f.StringVar(&o.Cluster, "cluster", "", "cluster name (default: the CA's cluster, or holdfast)")
	config.ListVar(f, &o.Nodes, "nodes", nil, "nodes with their host names or IP addresses (comma-separated ID=HOST)")
	config.ListVar(f, &o.Users, "users", nil, "names that may read and write keys (comma-separated)")
	config.ListVar(f, &o.Viewers, "viewers", nil, "names that may see the state of the cluster (comma-separated)")
	config.ListVar(f, &o.Operators, "operators", nil, "names that may do everything (comma-separated)")
	f.StringVar(&o.Dir, "dir", "certs", "where to write the certificates")
	f.StringVar(&o.CADir, "ca-dir", "holdfast-ca", "directory of the certificate authority")
	f.BoolVar(&o.Renew, "renew", false, "renew all certificates of the cluster in --dir, with the host names that they have")
	config.Argument(f, "cluster", "nodes", "users", "viewers", "operators", "dir", "ca-dir", "renew")
	return c
}

// advise prints the next step.
func (o *Options) advise(streams *style.Streams, made []Made, first bool) {
	switch {
	case len(made) == 0:
		streams.Talk("Created a new CA in %s, and left the certificates in %s as they are. To switch to it, append its ca.crt to every other ca.crt, "+
			"and then run `holdfast certs create --ca-dir %[1]s --dir %[2]s --renew`.", o.CADir, o.Dir)
	case first:
		streams.Talk("Copy each node's directory to its machine, and start it with --tls-dir. Keep %s on a safe machine.", o.CADir)
	case time.Until(made[0].Expires) < nodestatus.RenewBefore:
		streams.Talk("The CA in %s expires soon, and these certificates expire with it. To start replacing it, give a new --ca-dir and no names.", o.CADir)
	}
}

// Create creates certificates. first reports whether the CA is new. If that CA is meant to replace
// the CA of the certificates in Dir, no certificate is created.
func Create(o Options, now time.Time) (made []Made, first bool, err error) {
	existing, err := survey(o.Dir)
	if err != nil {
		return nil, false, err
	}
	ca, err := o.authority(existing, now)
	if err != nil {
		return nil, false, err
	}
	first = ca.key != nil
	orders, err := o.orders(ca, existing, now)
	if err != nil {
		return nil, false, err
	}
	for i := range orders {
		if err := orders[i].prepare(&o, ca, existing, now); err != nil {
			return nil, false, err
		}
	}
	if first {
		if err := createDir(o.CADir, false, file{secure.CAKeyFile, ca.key, 0o600}, file{secure.CAFile, ca.Certificate, 0o600}); err != nil {
			return nil, false, notWritten(err)
		}
	}
	for i := range orders {
		x := &orders[i]
		if err := x.write(); err != nil {
			return made, first, notWritten(err)
		}
		credentials, err := secure.Load(x.dir, nil)
		if err != nil {
			return made, first, err
		}
		made = append(made, Made{For: x.String(), Directory: x.dir, Expires: credentials.Expires().UTC()})
	}
	return made, first, nil
}

func notWritten(err error) error {
	return exit.With(exit.Failure, fmt.Errorf("cannot write certificates: %w", err), "use another --dir or --ca-dir")
}

// issuer is a CA, with its key if it is new.
type issuer struct {
	*secure.CA
	key []byte
	// cluster is the cluster that certificates are issued for.
	cluster string
}

// authority opens the CA, or creates a CA that has not been written yet.
func (o *Options) authority(existing directories, now time.Time) (a issuer, err error) {
	certificate, err := secure.ReadFile(filepath.Join(o.CADir, secure.CAFile))
	key, keyErr := secure.ReadFile(filepath.Join(o.CADir, secure.CAKeyFile))
	switch {
	case errors.Is(err, fs.ErrNotExist) && errors.Is(keyErr, fs.ErrNotExist):
		a.cluster = cmp.Or(o.Cluster, existing.cluster(), "holdfast")
		a.CA, a.key, err = secure.NewCA(a.cluster, now)
		return a, err
	case err != nil || keyErr != nil:
		return a, exit.With(exit.Failure, fmt.Errorf("cannot read the certificate authority: %w", errors.Join(err, keyErr)),
			"restore "+o.CADir+", or use another --ca-dir to create a new CA")
	}
	if a.CA, err = secure.OpenCA(certificate, key); err != nil {
		return a, exit.With(exit.Failure, fmt.Errorf("the certificate authority in %s is damaged: %w", o.CADir, err),
			"restore it, or use another --ca-dir to create a new CA")
	}
	if a.cluster = cmp.Or(a.Cluster(), o.Cluster, existing.cluster()); o.Cluster != "" && o.Cluster != a.cluster {
		return a, exit.Usagef("use another --ca-dir for another cluster", "the CA in %s belongs to cluster %q, not to %q", o.CADir, a.cluster, o.Cluster)
	}
	if now.After(a.Expires()) {
		return a, exit.With(exit.Failure, fmt.Errorf("the certificate authority in %s expired on %s", o.CADir, a.Expires().UTC().Format(time.DateOnly)),
			"create a new CA and new certificates with `holdfast certs create --ca-dir NEW --renew`")
	}
	return a, nil
}

const (
	nodesExample = "example: --nodes 1=10.0.0.1,2=10.0.0.2,3=10.0.0.3"
	// firstOperator is the name and the directory of the operator that comes with a new CA.
	firstOperator = "operator"
)

// orders returns the certificates to create, one for each directory.
func (o *Options) orders(ca issuer, existing directories, now time.Time) ([]order, error) {
	all, err := o.named(ca.cluster)
	if err != nil {
		return nil, err
	}
	ours := existing.of(ca.cluster)
	if o.Renew && len(ours) == 0 {
		return nil, exit.Usagef("set --dir to the directory that has node-1, operator and so on", "there are no certificates of cluster %q in %s to renew", ca.cluster, o.Dir)
	}
	if ca.key != nil && slices.ContainsFunc(ours, func(d *directory) bool { return d.works(now) }) {
		if len(all) == 0 && !o.Renew {
			return nil, nil
		}
		return nil, exit.Usagef("set --ca-dir to the CA that issued them; to start replacing that CA, give a new --ca-dir and no names",
			"%s has certificates of cluster %q, but there is no CA in %s, and the cluster would not trust a new CA", o.Dir, ca.cluster, o.CADir)
	}
	operator := order{Identity: secure.Identity{Cluster: ca.cluster, Role: secure.Operator, Name: firstOperator}, dir: filepath.Join(o.Dir, firstOperator)}
	for _, d := range ours {
		// The directory of the first operator is not named like those of --operators.
		if o.Renew || d.path == operator.dir && slices.Contains(o.Operators, firstOperator) {
			all = append(all, order{Identity: d.identity, hosts: d.hosts(), dir: d.path})
		}
	}
	if ca.key != nil {
		all = append(all, operator)
	}
	if len(all) == 0 {
		return nil, exit.Usagef(nodesExample+", --users app1, or --renew", "no certificates were requested")
	}
	return merge(all), nil
}

// merge joins the orders for one directory, such as a node that is listed with two host names.
func merge(all []order) (merged []order) {
	at := map[[2]string]int{}
	for _, x := range all {
		i, seen := at[[2]string{x.dir, x.String()}]
		if !seen {
			at[[2]string{x.dir, x.String()}] = len(merged)
			merged = append(merged, x)
			continue
		}
		for _, host := range x.hosts {
			if !slices.Contains(merged[i].hosts, host) {
				merged[i].hosts = append(merged[i].hosts, host)
			}
		}
	}
	return merged
}

// named returns the certificates that the options name, and checks the names (CERTS-3).
func (o *Options) named(cluster string) (all []order, err error) {
	add := func(role secure.Role, name, dir string, hosts ...string) error {
		id := secure.Identity{Cluster: cluster, Role: role, Name: name}
		if err := id.Check(); err != nil {
			return exit.Usagef(nodesExample, "%w", err)
		}
		if strings.ContainsAny(name, `/\`) || name == ".." || strings.ContainsFunc(name, func(r rune) bool { return r < ' ' }) {
			return exit.Usagef("use letters and digits", "the name %q cannot be used as a directory name", name)
		}
		all = append(all, order{Identity: id, hosts: hosts, dir: filepath.Join(o.Dir, dir)})
		return nil
	}
	for _, pair := range o.Nodes {
		id, host, found := strings.Cut(strings.TrimSpace(pair), "=")
		if h, _, err := net.SplitHostPort(host); err == nil {
			host = h // as in --peers
		}
		n, err := strconv.ParseUint(id, 10, 32)
		if !found || host == "" || err != nil {
			return nil, exit.Usagef(nodesExample, "--nodes: %q is not of the form ID=HOST", pair)
		}
		id = strconv.FormatUint(n, 10)
		if err := add(secure.Node, id, "node-"+id, host, "localhost", "127.0.0.1", "::1"); err != nil {
			return nil, err
		}
	}
	for _, list := range []struct {
		role  secure.Role
		names []string
	}{{secure.User, o.Users}, {secure.Viewer, o.Viewers}, {secure.Operator, o.Operators}} {
		for _, name := range list.names {
			if err := add(list.role, name, string(list.role)+"-"+name); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}
