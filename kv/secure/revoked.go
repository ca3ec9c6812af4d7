package secure

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// revocationFile is optional in the directory of foreign credentials. It is what etcd reads with
// --client-crl-file.
const revocationFile = "ca.crl"

// maxRevocationBytes has room for about a million entries.
const maxRevocationBytes = 64 << 20

// readRevocations returns the contents of revocationFile, or "" if there is none.
func readRevocations(dir string) (string, error) {
	path := filepath.Join(dir, revocationFile)
	// Neither a broken link nor an empty file may pass for a list without entries.
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	data, err := readLimited(path, maxRevocationBytes, "a list of revoked certificates")
	if err == nil && len(data) == 0 {
		err = fmt.Errorf("%s is empty: remove it if no certificate is revoked", path)
	}
	return string(data), err
}

// parseRevocations returns the serial numbers in one list in DER format, or in several in PEM
// format. Like etcd, it trusts the file, whoever has signed it and however old it is.
func parseRevocations(text string) (serials map[string]bool, err error) {
	if text == "" {
		return nil, nil
	}
	blocks, err := pemBlocks(text)
	if err != nil {
		return nil, err
	}
	var lists [][]byte
	for _, block := range blocks {
		lists = append(lists, block.Bytes)
	}
	if lists == nil {
		lists = [][]byte{[]byte(text)}
	}
	serials = map[string]bool{}
	for _, der := range lists {
		//lint:ignore SA1019 Its successor rejects version 1, which `openssl ca -gencrl` can write.
		list, err := x509.ParseDERCRL(der)
		if err != nil {
			return nil, errors.New("it is not a list of revoked certificates in DER or PEM format")
		}
		for _, entry := range list.TBSCertList.RevokedCertificates {
			serials[entry.SerialNumber.String()] = true
		}
	}
	return serials, nil
}

// checkRevoked returns an error if any certificate that a client has presented is revoked.
func (b *Bundle) checkRevoked(chain []*x509.Certificate) error {
	for _, cert := range chain {
		if b.revoked[cert.SerialNumber.String()] {
			return fmt.Errorf("the certificate with serial number %X is revoked in %s", cert.SerialNumber, revocationFile)
		}
	}
	return nil
}
