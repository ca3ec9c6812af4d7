package secure

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// The files of a directory with credentials. They have the names of the keys of a Kubernetes secret
// of type tls.
const (
	CAFile          = "ca.crt"
	CertificateFile = "tls.crt"
	KeyFile         = "tls.key"
	// CAKeyFile must not be where credentials are used, because it can issue certificates.
	CAKeyFile = "ca.key"
)

const (
	// maxFileBytes is about five times the size of a bundle of all public CAs.
	maxFileBytes = 1 << 20
	// maxKeys is the number of keys in KeyFile that are tried. The file holds both the old and the
	// new key while the certificate is being replaced.
	maxKeys = 4
)

// ReadFile reads a file with certificates or keys. It rejects large files, and anything but a
// regular file: a pipe or a device might never end, and could not be reloaded.
func ReadFile(path string) ([]byte, error) {
	return readLimited(path, maxFileBytes, "certificates or a key")
}

func readLimited(path string, limit int, contents string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, int64(limit)+1))
	if err != nil {
		return nil, err
	}
	if len(data) > limit {
		return nil, fmt.Errorf("%s is larger than %d MiB, which is too large for %s: check that it is the right file", path, limit>>20, contents)
	}
	return data, nil
}

// files holds the contents of a directory with credentials.
type files struct {
	cas, certificate, key string
	// revoked is only read for foreign credentials.
	revoked string
}

// trustsLike reports whether both accept the same certificates.
func (f files) trustsLike(other files) bool { return f.cas == other.cas && f.revoked == other.revoked }

// readFiles reads a directory. A client with a token needs only the CA bundle.
func readFiles(dir string, onlyCAs bool) (f files, err error) {
	read := func(name string) (string, error) {
		data, err := ReadFile(filepath.Join(dir, name))
		if errors.Is(err, fs.ErrNotExist) {
			err = fmt.Errorf("%s has no file %s: `holdfast certs create` makes %s, %s and %s", dir, name, CAFile, CertificateFile, KeyFile)
		}
		return string(data), err
	}
	if f.cas, err = read(CAFile); err != nil || onlyCAs {
		return f, err
	}
	if f.certificate, err = read(CertificateFile); err != nil {
		return f, err
	}
	f.key, err = read(KeyFile)
	return f, err
}

// pemRepairs undoes two accidents that would make pem.Decode skip a block: a byte order mark, and
// the concatenation of files that lack a final newline.
var pemRepairs = strings.NewReplacer("\ufeff", "", "----------BEGIN ", "-----\n-----BEGIN ")

// pemBlocks decodes all blocks. Unlike pem.Decode it does not skip a damaged block: a CA bundle
// that is only half written must not look like a bundle from which a CA was removed.
func pemBlocks(text string) (blocks []*pem.Block, err error) {
	text = pemRepairs.Replace(text)
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		blocks = append(blocks, block)
	}
	if len(blocks) < countBlocks(text) {
		return nil, errors.New("it has a PEM block that is incomplete or damaged")
	}
	return blocks, nil
}

// countBlocks also counts the blocks that pem.Decode skips.
func countBlocks(text string) int { return strings.Count("\n"+text, "\n-----BEGIN ") }

// ParseCertificates returns the certificates in PEM data, at least one. It ignores other blocks.
func ParseCertificates(data []byte) ([]*x509.Certificate, error) {
	blocks, err := pemBlocks(string(data))
	if err != nil {
		return nil, err
	}
	return certificatesOf(blocks)
}

func certificatesOf(blocks []*pem.Block) (all []*x509.Certificate, err error) {
	for _, block := range blocks {
		if block.Type != "CERTIFICATE" {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		all = append(all, cert)
	}
	if len(all) == 0 {
		return nil, errors.New("it has no certificate in PEM format")
	}
	return all, nil
}

// EncodeCertificates returns certificates in PEM format.
func EncodeCertificates(certificates ...*x509.Certificate) (data []byte) {
	for _, cert := range certificates {
		data = append(data, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw})...)
	}
	return data
}

// keyPair returns a chain together with the key in keys that belongs to its first certificate.
func keyPair(chain []*x509.Certificate, keys string) (pair tls.Certificate, err error) {
	blocks, err := pemBlocks(keys)
	if err != nil {
		return pair, err
	}
	certificates, tried := EncodeCertificates(chain...), 0
	err = errors.New("it has no private key in PEM format")
	for _, block := range blocks {
		if !strings.HasSuffix(block.Type, "PRIVATE KEY") || tried == maxKeys {
			continue
		}
		tried++
		if block.Type == "ENCRYPTED PRIVATE KEY" || block.Headers["DEK-Info"] != "" {
			err = errors.New("the key is protected by a passphrase: remove it with `openssl pkey`")
		} else if pair, err = tls.X509KeyPair(certificates, pem.EncodeToMemory(block)); err == nil {
			break
		}
	}
	return pair, err
}

// KeyOf returns the key in keys that belongs to the first certificate of a chain, or nil if there
// is none. Both keys and the result are in PEM format.
func KeyOf(chain []*x509.Certificate, keys []byte) []byte {
	pair, err := keyPair(chain, string(keys))
	if err != nil {
		return nil
	}
	der, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		return nil
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
}

// checkKeyType rejects keys that can be certified, but with which every TLS 1.3 handshake fails.
func checkKeyType(cert *x509.Certificate) error {
	switch key := cert.PublicKey.(type) {
	case *rsa.PublicKey:
		if bits := key.N.BitLen(); bits >= 1024 && bits <= 8192 {
			return nil
		}
	case *ecdsa.PublicKey:
		if key.Curve != elliptic.P224() {
			return nil
		}
	case ed25519.PublicKey:
		return nil
	}
	return errors.New("TLS 1.3 does not support its key: use RSA with 2048 to 8192 bits, ECDSA with P-256, P-384 or P-521, or Ed25519")
}

func selfSigned(cert *x509.Certificate) bool { return bytes.Equal(cert.RawIssuer, cert.RawSubject) }
