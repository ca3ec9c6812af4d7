package inprocess

import (
	"errors"
	"fmt"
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
	ca, _, err := secure.NewCA(cluster, time.Now())
	if err != nil {
		panic(fmt.Sprintf("inprocess: creating a CA: %v", err))
	}
	return &PKI{CA: ca, run: r, dirs: map[secure.Identity]string{}}
}

// Dir returns the TLS directory of a client, and creates it on the first call.
func (p *PKI) Dir(role secure.Role, name string) string {
	return p.dir(secure.Identity{Cluster: p.CA.Cluster(), Role: role, Name: name})
}

func (p *PKI) nodeDir(n *Node) string {
	return p.dir(secure.NodeIdentity(p.CA.Cluster(), uint64(n.Number)), n.ip.String())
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
