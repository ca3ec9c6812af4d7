package secure

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/semaphore"
)

// Credentials are a certificate with its key, and the CAs that are trusted.
type Credentials struct {
	dir string
	// tokenFile is set for a client that has a token instead of a certificate.
	tokenFile string
	tokens    tokenCache
	// foreign is set by LoadForeign.
	foreign bool
	log     *slog.Logger

	loaded atomic.Pointer[loaded]
	// handshakeSlots has an element for each handshake that is using a CPU.
	handshakeSlots semaphore.Semaphore

	reloader reloader
	open     openConns
}

// loaded is a consistent set of credentials. It is immutable.
type loaded struct {
	files    files
	cas      *Bundle
	identity Identity
	// A client has either a token, or a certificate with its parsed chain and their validity.
	token       string
	certificate tls.Certificate
	chain       []*x509.Certificate
	validity    Validity
}

// Load reads the credentials in a directory. Changes are logged to log; nil means slog.Default.
//
// It accepts a certificate that has expired or is not valid yet. A process that starts with such a
// certificate recovers as soon as the files are renewed, or the time has come.
func Load(dir string, log *slog.Logger) (*Credentials, error) { return load(dir, "", log) }

func load(dir, tokenFile string, log *slog.Logger) (*Credentials, error) {
	return (&Credentials{dir: dir, tokenFile: tokenFile}).start(log)
}

// start reads the files for the first time.
func (c *Credentials) start(log *slog.Logger) (*Credentials, error) {
	c.log = cmp.Or(log, slog.Default())
	c.handshakeSlots = semaphore.New(maxConcurrentHandshakes())
	c.reloader.lock = make(chan struct{}, 1)
	f, err := c.readFiles()
	if err != nil {
		return nil, err
	}
	l, err := c.parse(f)
	if err != nil {
		// The files may have been replaced one after the other while they were read.
		if again, settleErr := c.settle(f); settleErr == nil && again != f {
			l, err = c.parse(again)
		}
	}
	if err != nil {
		return nil, err
	}
	// kubeadm keeps the key of its CA next to the certificates.
	if _, err := os.Stat(filepath.Join(c.dir, CAKeyFile)); err == nil && !c.foreign {
		return nil, fmt.Errorf("%s has the key of the CA (%s), which can issue certificates for everybody: keep it on another machine", c.dir, CAKeyFile)
	}
	c.loaded.Store(l)
	return c, nil
}

// Identity returns the identity in the certificate.
func (c *Credentials) Identity() Identity { return c.loaded.Load().identity }

// Expires returns when the certificate in use stops being accepted: when it expires, or a CA in its
// chain does.
func (c *Credentials) Expires() time.Time { return c.Validity().Until }

// Validity describes the chain of the certificate in use.
func (c *Credentials) Validity() Validity { return c.loaded.Load().validity }

// TrustedCAs returns the CAs that are trusted now.
func (c *Credentials) TrustedCAs() *Bundle { return c.loaded.Load().cas }

func (c *Credentials) readFiles() (files, error) {
	if c.foreign {
		return readForeignFiles(c.dir)
	}
	return readFiles(c.dir, c.tokenFile != "")
}

// parse checks that the files belong together, regardless of the time.
func (c *Credentials) parse(f files) (l *loaded, err error) {
	if c.foreign {
		return c.parseForeign(f)
	}
	l = &loaded{files: f}
	if l.cas, err = ParseBundle([]byte(f.cas)); err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(c.dir, CAFile), err)
	}
	if c.tokenFile != "" {
		l.token, l.identity.Cluster, err = c.tokens.load(c.tokenFile)
		return l, err
	}
	path := filepath.Join(c.dir, CertificateFile)
	if l.chain, err = ParseCertificates([]byte(f.certificate)); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if l.certificate, err = keyPair(l.chain, f.key); err != nil {
		return nil, fmt.Errorf("%s and %s in %s do not fit together: %w", CertificateFile, KeyFile, c.dir, err)
	}
	l.identity, err = IdentityOf(l.chain[0])
	if err = errors.Join(err, checkKeyType(l.chain[0])); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	usages := []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	if l.identity.Role == Node {
		usages = append(usages, x509.ExtKeyUsageServerAuth)
	}
	for _, usage := range usages {
		l.validity, err = l.cas.validity(l.chain, time.Now(), usage)
		switch {
		case wrongUsage(err):
			return nil, fmt.Errorf("the certificate of %s in %s does not allow %s: add that extended key usage", l.identity, c.dir, usageNames[usage])
		case outOfDate(err) != nil:
			ca := outOfDate(err)
			return nil, fmt.Errorf("the certificate of %s in %s is never valid at the same time as its CA: %s is valid from %s to %s",
				l.identity, c.dir, ca.Subject, timestamp(ca.NotBefore), timestamp(ca.NotAfter))
		case err != nil:
			return nil, fmt.Errorf("the certificate of %s in %s was not issued by a CA in %s (intermediate CAs belong in %s, after the certificate): %w",
				l.identity, c.dir, CAFile, CertificateFile, err)
		}
	}
	return l, nil
}

// check returns an error if the credentials cannot work at now.
func (l *loaded) check(now time.Time) error {
	if l.chain == nil {
		if len(l.cas.validCAs(now)) == 0 {
			return fmt.Errorf("every CA in %s has expired or is not valid yet", CAFile)
		}
		return nil
	}
	if err := l.validity.Check(now); err != nil {
		if l.identity == (Identity{}) {
			return fmt.Errorf("the certificate: %w", err)
		}
		return fmt.Errorf("the certificate of %s: %w", l.identity, err)
	}
	return nil
}
