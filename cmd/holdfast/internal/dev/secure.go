package dev

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/certs"
	"github.com/holdfastdb/holdfast/kv/env"
)

// certificates holds the certificates of a cluster started with --secure.
type certificates struct{ dir string }

// certificatesIn returns the certificates in a data directory, or nil if there are none. If create
// is set, it creates missing certificates.
func certificatesIn(dir string, create bool) (*certificates, error) {
	c := &certificates{dir: filepath.Join(dir, "certs")}
	if _, err := os.Stat(c.operator()); err == nil {
		return c, nil
	}
	if !create {
		return nil, nil
	}
	o := c.options()
	o.Users, o.Viewers = []string{"app1"}, []string{"viewer1"}
	_, _, err := certs.Create(o, time.Now())
	return c, err
}

func (c *certificates) options() certs.Options {
	return certs.Options{Cluster: clusterName, Dir: c.dir, CADir: filepath.Join(c.dir, "ca")}
}

// operator is the directory of the shell's certificate.
func (c *certificates) operator() string {
	if c == nil {
		return ""
	}
	return filepath.Join(c.dir, "operator")
}

// node returns the directory of a node's certificate, and creates the certificate if it is missing.
func (c *certificates) node(id env.NodeID) (string, error) {
	if c == nil {
		return "", nil
	}
	dir := filepath.Join(c.dir, fmt.Sprintf("node-%d", id))
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	o := c.options()
	o.Nodes = []string{fmt.Sprintf("%d=127.0.0.1", id)}
	_, _, err := certs.Create(o, time.Now())
	return dir, err
}
