package secure

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
)

// The files of a directory with credentials. They have the names of the keys of a Kubernetes secret
// of type tls.
const (
	AuthorityFile   = "ca.crt"
	CertificateFile = "tls.crt"
	KeyFile         = "tls.key"
	// AuthorityKeyFile must not be where credentials are used: it can make others.
	AuthorityKeyFile = "ca.key"
)

// RefreshEvery is how often a node calls Refresh, and how long that does nothing after the files
// were read. So a node sees new files after twice this time at the latest.
const RefreshEvery = 5 * time.Second

// Credentials are a certificate with its key, and the authorities that are trusted.
type Credentials struct {
	dir string
	// tokenFile is set for a caller with a token in the place of a certificate.
	tokenFile string
	log       *slog.Logger
	now       func() time.Time

	loaded atomic.Pointer[loaded]
	// computing has a place for each handshake that may use a processor.
	computing chan struct{}

	mu sync.Mutex
	// looked is when the files were last read.
	looked time.Time
	// failure is the last error of reading them, which is logged once.
	failure string
	// open are the connections whose other end is known.
	open map[*Conn]struct{}
}

// loaded is what was read from the files at one time.
type loaded struct {
	files       [3][]byte
	certificate tls.Certificate
	token       string
	identity    Identity
	authorities *x509.CertPool
}

// Load reads the credentials in a directory. Changes are logged to log; nil means slog.Default.
func Load(dir string, log *slog.Logger) (*Credentials, error) { return load(dir, "", log) }

func load(dir, tokenFile string, log *slog.Logger) (*Credentials, error) {
	if log == nil {
		log = slog.Default()
	}
	c := &Credentials{dir: dir, tokenFile: tokenFile, log: log, now: time.Now, computing: make(chan struct{}, handshakesAtOnce()), open: map[*Conn]struct{}{}}
	l, err := c.read()
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(filepath.Join(dir, AuthorityKeyFile)); err == nil {
		return nil, fmt.Errorf("%s has the key of the authority (%s), which can make certificates for everybody: keep it on another machine", dir, AuthorityKeyFile)
	}
	c.looked = c.now()
	c.loaded.Store(l)
	return c, nil
}

// Identity is whom the certificate names.
func (c *Credentials) Identity() Identity { return c.loaded.Load().identity }

// Expires is when the certificate ends.
func (c *Credentials) Expires() time.Time { return c.loaded.Load().certificate.Leaf.NotAfter }

// read reads the files and checks that they fit together.
func (c *Credentials) read() (*loaded, error) {
	l := &loaded{}
	for i, name := range []string{AuthorityFile, CertificateFile, KeyFile} {
		data, err := os.ReadFile(filepath.Join(c.dir, name))
		if errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("%s has no file %s: `holdfast certs create` makes %s, %s and %s", c.dir, name, AuthorityFile, CertificateFile, KeyFile)
		}
		if err != nil {
			return nil, err
		}
		if l.files[i] = data; c.tokenFile != "" {
			break
		}
	}
	var err error
	if l.authorities, err = readAuthorities(l.files[0]); err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(c.dir, AuthorityFile), err)
	}
	if c.tokenFile != "" {
		l.token, l.identity.Cluster, err = readToken(c.tokenFile)
		return l, err
	}
	if l.certificate, err = tls.X509KeyPair(l.files[1], l.files[2]); err != nil {
		return nil, fmt.Errorf("%s and %s in %s do not fit together: %w", CertificateFile, KeyFile, c.dir, err)
	}
	leaf := l.certificate.Leaf
	if l.identity, err = identityOf(leaf); err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(c.dir, CertificateFile), err)
	}
	chain, err := chainOf(l.certificate.Certificate)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(c.dir, CertificateFile), err)
	}
	// One that has ended is loaded, so that the message comes from the connections it is needed for.
	// Anybody else would refuse one that the authorities did not sign.
	if err := verify(chain, l.authorities, leaf.NotAfter, x509.ExtKeyUsageClientAuth); err != nil {
		return nil, fmt.Errorf("the certificate of %s in %s was not issued by an authority in %s: %w", l.identity, c.dir, AuthorityFile, err)
	}
	return l, nil
}

func chainOf(der [][]byte) ([]*x509.Certificate, error) {
	var chain []*x509.Certificate
	for _, one := range der {
		cert, err := x509.ParseCertificate(one)
		if err != nil {
			return nil, err
		}
		chain = append(chain, cert)
	}
	return chain, nil
}

func readAuthorities(data []byte) (*x509.CertPool, error) {
	pool, n := x509.NewCertPool(), 0
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			return nil, fmt.Errorf("it has a %s, and should have only certificates of authorities", block.Type)
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		if !cert.IsCA {
			return nil, fmt.Errorf("the certificate of %s is not one of an authority", cert.Subject)
		}
		pool.AddCert(cert)
		n++
	}
	if n == 0 {
		return nil, errors.New("it has no certificate in PEM format")
	}
	return pool, nil
}

// verify checks a chain, its own certificate first.
func verify(chain []*x509.Certificate, authorities *x509.CertPool, at time.Time, usage x509.ExtKeyUsage) error {
	between := x509.NewCertPool()
	for _, cert := range chain[1:] {
		between.AddCert(cert)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{Roots: authorities, Intermediates: between, CurrentTime: at, KeyUsages: []x509.ExtKeyUsage{usage}})
	return err
}

// Refresh reads the files again if that was not done for RefreshEvery. A node calls it regularly;
// callers do so whenever they connect.
func (c *Credentials) Refresh() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := c.now(); now.Sub(c.looked) >= RefreshEvery {
		c.looked = now
		c.reload()
	}
}

// reload reads the files. The caller holds mu.
func (c *Credentials) reload() {
	before := c.loaded.Load()
	l, err := c.read()
	if err == nil && l.identity != before.identity {
		err = fmt.Errorf("they name %s", l.identity.Mismatch(before.identity))
	}
	if err != nil {
		if err.Error() != c.failure {
			c.failure = err.Error()
			c.log.Error("the new files in the TLS directory cannot be used; the previous ones stay in use", "directory", c.dir, "error", err)
		}
		return
	}
	c.failure = ""
	same := l.token == before.token
	for i := range l.files {
		same = same && bytes.Equal(l.files[i], before.files[i])
	}
	if same {
		return
	}
	c.loaded.Store(l)
	if c.tokenFile == "" {
		c.log.Info("certificates were renewed", "directory", c.dir, "expires", l.certificate.Leaf.NotAfter)
	}
	if bytes.Equal(l.files[0], before.files[0]) {
		return
	}
	for conn := range c.open {
		conn.recheck(l)
	}
}

// Conn is a connection whose other end has proven who it is.
type Conn struct {
	*tls.Conn
	of    *Credentials
	chain []*x509.Certificate
	usage x509.ExtKeyUsage
}

// known begins to watch a connection, so that it ends when its certificate is not trusted any more.
// checked are the credentials that the certificate was checked with.
func (c *Credentials) known(checked *loaded, conn *tls.Conn, chain []*x509.Certificate, usage x509.ExtKeyUsage) *Conn {
	k := &Conn{Conn: conn, of: c, chain: chain, usage: usage}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open[k] = struct{}{}
	if l := c.loaded.Load(); l != checked { // renewed during the handshake
		k.recheck(l)
	}
	return k
}

// recheck closes a connection whose certificate renewed credentials do not trust.
func (k *Conn) recheck(l *loaded) {
	if err := verify(k.chain, l.authorities, k.of.now(), k.usage); err != nil {
		k.of.log.Info("closing a connection whose certificate is not trusted any more", "address", k.RemoteAddr().String(), "reason", err)
		_ = k.Conn.Close() // it may be closed already
	}
}

// Close implements net.Conn.
func (k *Conn) Close() error {
	k.of.mu.Lock()
	delete(k.of.open, k)
	k.of.mu.Unlock()
	return k.Conn.Close()
}
