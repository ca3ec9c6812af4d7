package certs

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// Options say what to make.
type Options struct {
	// Cluster is the name of the cluster; "" is that of an existing authority.
	Cluster string
	// Nodes are ID=HOST pairs. The others are names.
	Nodes, Users, Viewers, Operators []string
	// Dir gets a directory for each certificate, AuthorityDir has the authority.
	Dir, AuthorityDir string
}

// Made is a certificate that was made.
type Made struct {
	For       string    `json:"for"`
	Directory string    `json:"directory"`
	Expires   time.Time `json:"expires"`
}

// Command is `certs` with its subcommands.
func Command(streams *style.Streams, format *style.Format) *cobra.Command {
	c := &cobra.Command{
		Use:   "certs",
		Short: "Make and show certificates, for encryption and access rights",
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
		Short: "Make certificates for nodes, users, viewers and operators",
		Long: "Make a certificate for each name, in a directory of its own for --tls-dir. The first call also makes the certificate\n" +
			"authority of the cluster, and a certificate for an operator. Later calls add certificates, or renew them.\n\n" +
			"Keep the directory of the authority (--ca-dir) on a safe machine: whoever has its key can do everything.\n\n" +
			"Operators may do everything, users read and write keys (see `holdfast access`), viewers see the cluster but no keys.",
		Example: "  holdfast certs create --cluster mine --nodes 1=10.0.0.1,2=10.0.0.2,3=10.0.0.3\n" +
			"  holdfast certs create --nodes 4=10.0.0.4 --users app1,app2",
		Args: exit.Args(0, 0),
		RunE: func(*cobra.Command, []string) error {
			made, first, err := Create(o, time.Now())
			if err != nil {
				return err
			}
			if *format == style.JSON {
				return style.PrintJSON(streams.Out, made)
			}
			for _, m := range made {
				fmt.Fprintf(streams.Out, "%s  %s  until %s\n", m.Directory, m.For, m.Expires.Format(time.DateOnly))
			}
			if first {
				streams.Talk("Copy each node's directory to its machine, and start it with --tls-dir. Keep %s on a safe machine.", o.AuthorityDir)
			}
			return nil
		},
	}
	f := c.Flags()
	f.StringVar(&o.Cluster, "cluster", "", "cluster name (default: that of the authority, or holdfast)")
	config.ListVar(f, &o.Nodes, "nodes", nil, "nodes with their host names or IP addresses (comma-separated ID=HOST)")
	config.ListVar(f, &o.Users, "users", nil, "names that may read and write keys (comma-separated)")
	config.ListVar(f, &o.Viewers, "viewers", nil, "names that may see the state of the cluster (comma-separated)")
	config.ListVar(f, &o.Operators, "operators", nil, "names that may do everything (comma-separated)")
	f.StringVar(&o.Dir, "dir", "certs", "where to write the certificates")
	f.StringVar(&o.AuthorityDir, "ca-dir", "holdfast-ca", "directory of the certificate authority")
	config.Argument(f, "cluster", "nodes", "users", "viewers", "operators", "dir", "ca-dir")
	return c
}

// order is a certificate to make.
type order struct {
	secure.Identity
	hosts []string
	dir   string
}

// Create makes certificates. first tells whether the authority is new.
func Create(o Options, now time.Time) (made []Made, first bool, err error) {
	authority, first, err := o.authority(now)
	if err != nil {
		return nil, false, err
	}
	cluster := authority.Cluster()
	if o.Cluster != "" && cluster != "" && o.Cluster != cluster {
		return nil, false, exit.Usagef("use another --ca-dir for another cluster", "the authority in %s belongs to cluster %q, not to %q", o.AuthorityDir, cluster, o.Cluster)
	}
	if cluster == "" {
		cluster = o.Cluster
	}
	orders, err := o.orders(cluster, first)
	if err != nil {
		return nil, false, err
	}
	if first {
		if err := os.MkdirAll(o.AuthorityDir, 0o700); err != nil {
			return nil, false, notWritten(err)
		}
		for name, data := range map[string][]byte{secure.AuthorityFile: authority.Certificate, secure.AuthorityKeyFile: authority.key} {
			if err := os.WriteFile(filepath.Join(o.AuthorityDir, name), data, 0o600); err != nil {
				return nil, false, notWritten(err)
			}
		}
	}
	for _, x := range orders {
		certificate, key, err := authority.Issue(x.Identity, x.hosts, now)
		if err != nil {
			return made, first, err
		}
		if err := store(x.dir, authority.Certificate, certificate, key); err != nil {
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

// issuer is an authority, with its key if it is new.
type issuer struct {
	*secure.Authority
	key []byte
}

// authority opens the authority, or makes one that is not written yet.
func (o *Options) authority(now time.Time) (a issuer, first bool, err error) {
	certificate, err := os.ReadFile(filepath.Join(o.AuthorityDir, secure.AuthorityFile))
	key, keyErr := os.ReadFile(filepath.Join(o.AuthorityDir, secure.AuthorityKeyFile))
	switch {
	case errors.Is(err, fs.ErrNotExist) && errors.Is(keyErr, fs.ErrNotExist):
		if o.Cluster == "" {
			o.Cluster = "holdfast"
		}
		a.Authority, a.key, err = secure.NewAuthority(o.Cluster, now)
		return a, true, err
	case err != nil || keyErr != nil:
		return a, false, exit.With(exit.Failure, fmt.Errorf("cannot read the certificate authority: %w", errors.Join(err, keyErr)),
			"restore "+o.AuthorityDir+", or use another --ca-dir to make a new authority")
	}
	if a.Authority, err = secure.OpenAuthority(certificate, key); err != nil {
		return a, false, exit.With(exit.Failure, fmt.Errorf("the certificate authority in %s is damaged: %w", o.AuthorityDir, err),
			"restore it, or use another --ca-dir to make a new authority")
	}
	return a, false, nil
}

// orders are the certificates to make. The names are checked (CERTS-3).
func (o *Options) orders(cluster string, first bool) (all []order, err error) {
	const example = "example: --nodes 1=10.0.0.1,2=10.0.0.2,3=10.0.0.3"
	add := func(role secure.Role, name, dir string, hosts ...string) error {
		id := secure.Identity{Cluster: cluster, Role: role, Name: name}
		if err := id.Check(); err != nil {
			return exit.Usagef(example, "%w", err)
		}
		if strings.ContainsAny(name, `/\`) || name == ".." || strings.ContainsFunc(name, func(r rune) bool { return r < ' ' }) {
			return exit.Usagef("use letters and digits", "the name %q cannot be the name of a directory", name)
		}
		all = append(all, order{Identity: id, hosts: hosts, dir: filepath.Join(o.Dir, dir)})
		return nil
	}
	for _, pair := range o.Nodes {
		id, host, found := strings.Cut(strings.TrimSpace(pair), "=")
		if h, _, err := net.SplitHostPort(host); err == nil {
			host = h // as in --peers
		}
		if _, err := strconv.ParseUint(id, 10, 32); !found || host == "" || err != nil {
			return nil, exit.Usagef(example, "--nodes: %q is not of the form ID=HOST", pair)
		}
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
	if first {
		if err := add(secure.Operator, "operator", "operator"); err != nil {
			return nil, err
		}
	}
	if len(all) == 0 {
		return nil, exit.Usagef(example+", or --users app1", "there is nothing to make")
	}
	return all, nil
}

// store writes the files of one certificate. A process that reads them meanwhile sees files that do
// not fit together, and keeps the previous ones.
func store(dir string, authority, certificate, key []byte) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for _, f := range []struct {
		name string
		data []byte
		mode os.FileMode
	}{{secure.KeyFile, key, 0o600}, {secure.CertificateFile, certificate, 0o644}, {secure.AuthorityFile, authority, 0o644}} {
		path := filepath.Join(dir, f.name)
		if err := os.WriteFile(path+".new", f.data, f.mode); err != nil {
			return err
		}
		if err := os.Rename(path+".new", path); err != nil {
			return err
		}
	}
	return nil
}
