package inprocess

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/kv/secure"
)

// PKI issues the certificates of a secure cluster. They are real files, since servers and clients
// read them through package os.
type PKI struct {
	CA *secure.CA

	run  *Run
	mu   sync.Mutex
	dirs map[secure.Identity]string
}

func newPKI(r *Run, cluster string) *PKI {
	return &PKI{CA: NewCA(cluster), run: r, dirs: map[secure.Identity]string{}}
}

// NewCA returns a new CA for a cluster.
func NewCA(cluster string) *secure.CA {
	ca, _, err := secure.NewCA(cluster, time.Now())
	if err != nil {
		panic(fmt.Sprintf("inprocess: creating a CA: %v", err))
	}
	return ca
}

// ReplaceCA lets another CA issue all further certificates.
func (p *PKI) ReplaceCA(ca *secure.CA) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.CA = ca
}

// Dirs returns the TLS directories that exist so far.
func (p *PKI) Dirs() map[secure.Identity]string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.dirs)
}

// Dir returns the TLS directory of a client, and creates it on the first call.
func (p *PKI) Dir(role secure.Role, name string) string {
	return p.dir(secure.Identity{Cluster: p.CA.Cluster(), Role: role, Name: name})
}

// NodeDir is like Dir, for a node.
func (p *PKI) NodeDir(n *Node) string {
	return p.dir(secure.NodeIdentity(p.CA.Cluster(), uint64(n.Number)), n.IP.String())
}

func (p *PKI) dir(id secure.Identity, hosts ...string) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dirs[id] == "" {
		dir := p.run.TempDir()
		certificate, key, err := p.CA.Issue(id, hosts, time.Now())
		for name, content := range map[string][]byte{secure.CAFile: p.CA.Certificate, secure.CertificateFile: certificate, secure.KeyFile: key} {
			err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), content, 0o600))
		}
		if err != nil {
			p.run.Undecided("the certificate of %v: %v", id, err)
		}
		p.dirs[id] = dir
	}
	return p.dirs[id]
}
