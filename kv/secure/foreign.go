package secure

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// The names of the certificate and its key in kubeadm's directory pki/etcd.
const (
	kubeadmCertificateFile = "server.crt"
	kubeadmKeyFile         = "server.key"
)

// LoadForeign is Load for a port whose clients have certificates from outside the cluster (SEC-7).
// CAFile has the CAs of those clients, which need not have issued the port's own certificate. The
// credentials have no Identity, and can only accept connections.
func LoadForeign(dir string, log *slog.Logger) (*Credentials, error) {
	return (&Credentials{dir: dir, foreign: true}).start(log)
}

// readForeignFiles reads a directory with the names of a Kubernetes secret, or with kubeadm's.
func readForeignFiles(dir string) (files, error) {
	names := []string{CAFile, CertificateFile, KeyFile}
	if _, err := os.Stat(filepath.Join(dir, CertificateFile)); errors.Is(err, fs.ErrNotExist) {
		names = []string{CAFile, kubeadmCertificateFile, kubeadmKeyFile}
	}
	var contents []string
	for _, name := range names {
		data, err := ReadFile(filepath.Join(dir, name))
		if errors.Is(err, fs.ErrNotExist) {
			return files{}, fmt.Errorf("%s has no file %s: it needs %s with the CA of the clients, and either %s and %s, or %s and %s",
				dir, name, CAFile, CertificateFile, KeyFile, kubeadmCertificateFile, kubeadmKeyFile)
		}
		if err != nil {
			return files{}, err
		}
		contents = append(contents, string(data))
	}
	revoked, err := readRevocations(dir)
	return files{cas: contents[0], certificate: contents[1], key: contents[2], revoked: revoked}, err
}

// parseForeign is Credentials.parse for the files of a port.
func (c *Credentials) parseForeign(f files) (l *loaded, err error) {
	l = &loaded{files: f}
	path := filepath.Join(c.dir, CAFile)
	current := c.loaded.Load()
	// A damaged block in a file that has just changed may be a copy in progress (SEC-3).
	if _, err := pemBlocks(f.cas); err != nil && current != nil && current.files.cas != f.cas {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	var skipped int
	if l.cas, skipped = parseForeignBundle(f.cas); len(l.cas.Certificates) == 0 {
		return nil, fmt.Errorf("%s: it has no certificate in PEM format that can be read", path)
	}
	if skipped > 0 && current == nil {
		c.log.Warn("ignoring PEM blocks that are not valid certificates", "file", path, "blocks", skipped)
	}
	if l.cas.revoked, err = parseRevocations(f.revoked); err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(c.dir, revocationFile), err)
	}
	if err := l.parseOwnCertificate(); err != nil {
		return nil, fmt.Errorf("the certificate in %s: %w", c.dir, err)
	}
	return l, nil
}

// parseForeignBundle accepts at least what etcd accepts as --trusted-ca-file: certificates of any
// kind, under any label. That includes CAs without extensions, and the certificates of single
// clients. Verification decides which of them may issue others.
func parseForeignBundle(text string) (b *Bundle, skipped int) {
	b = &Bundle{pool: x509.NewCertPool()}
	text = pemRepairs.Replace(text)
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
			b.Certificates = append(b.Certificates, cert)
			b.pool.AddCert(cert)
		}
	}
	return b, countBlocks(text) - len(b.Certificates)
}

// parseOwnCertificate adds the certificate of a port to its CAs.
func (l *loaded) parseOwnCertificate() (err error) {
	if l.chain, err = ParseCertificates([]byte(l.files.certificate)); err != nil {
		return err
	}
	if l.certificate, err = keyPair(l.chain, l.files.key); err != nil {
		return fmt.Errorf("its key cannot be used: %w", err)
	}
	if err := checkKeyType(l.chain[0]); err != nil {
		return err
	}
	if l.validity, err = l.cas.validity(l.chain, time.Now(), x509.ExtKeyUsageServerAuth); err == nil {
		return nil
	}
	// Only the clients know its issuer, so the certificate is checked by itself.
	itself := &Bundle{pool: x509.NewCertPool()}
	itself.pool.AddCert(l.chain[0])
	l.validity, err = itself.validity(l.chain, time.Now(), x509.ExtKeyUsageServerAuth)
	if wrongUsage(err) {
		return errors.New("it does not allow server authentication: use the certificate of a server")
	}
	last := slices.MaxFunc(l.cas.Certificates, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	if last.NotAfter.Before(l.validity.Until) {
		l.validity.Until = last.NotAfter
		l.validity.LimitedBy = last
	}
	return err
}

// foreignClient returns the owner of a chain, which verifyPeer has accepted or rejected.
func foreignClient(l *loaded, chain []*x509.Certificate, accepted bool) Client {
	if !accepted {
		// The advice of verifyPeer is for the cluster's own certificates.
		_, err := l.cas.Verify(chain, time.Now(), x509.ExtKeyUsageClientAuth)
		return Client{Problem: fmt.Sprintf("this port needs a valid client certificate from a CA in its --etcd-tls-dir: %.300v", err)}
	}
	// A name that is cut off is still too long to be that of a user.
	name := chain[0].Subject.CommonName
	return Client{CommonName: name[:min(len(name), maxName+1)]}
}

// SharesCA reports whether both credentials trust one CA.
func (c *Credentials) SharesCA(other *Credentials) bool {
	return c.TrustedCAs().overlaps(other.TrustedCAs(), time.Now())
}
