package certs

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/kv/secure"
)

// directory is what the directory of one certificate holds before the command changes it.
type directory struct {
	path string
	// The contents of the three files; nil if a file is missing.
	authorities, certificate, key []byte
	// bundle, chain and identity are zero if the files do not have them.
	bundle   *secure.Bundle
	chain    []*x509.Certificate
	identity secure.Identity
}

// inspect reads a directory, which need not exist.
func inspect(path string) (*directory, error) {
	d := &directory{path: path}
	for name, data := range map[string]*[]byte{secure.CAFile: &d.authorities, secure.CertificateFile: &d.certificate, secure.KeyFile: &d.key} {
		var err error
		if *data, err = secure.ReadFile(filepath.Join(path, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	// What a damaged file means depends on the caller.
	d.bundle, _ = secure.ParseBundle(d.authorities)
	if d.chain, _ = secure.ParseCertificates(d.certificate); d.chain != nil {
		d.identity, _ = secure.IdentityOf(d.chain[0])
	}
	return d, nil
}

// accepts reports whether the directory's CAs accept a chain.
func (d *directory) accepts(chain []*x509.Certificate, now time.Time) bool {
	if d.bundle == nil || chain == nil {
		return false
	}
	_, err := d.bundle.Verify(chain, now, x509.ExtKeyUsageAny)
	return err == nil
}

// works reports whether the certificate is valid, or will be.
func (d *directory) works(now time.Time) bool {
	return d.accepts(d.chain, now) || d.chain != nil && d.chain[0].NotBefore.After(now) && d.accepts(d.chain, d.chain[0].NotBefore)
}

// hosts returns the host names and addresses in the certificate.
func (d *directory) hosts() []string {
	hosts := slices.Clone(d.chain[0].DNSNames)
	for _, ip := range d.chain[0].IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}

// directories are the directories with a Holdfast certificate in --dir.
type directories []*directory

func survey(dir string) (all directories, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, notWritten(fmt.Errorf("--dir: %w", err))
	}
	for _, e := range entries {
		// Entries that cannot be read are an error only if a certificate is to be written there.
		if d, err := inspect(filepath.Join(dir, e.Name())); err == nil && d.identity.Cluster != "" && e.Name()[0] != '.' {
			all = append(all, d)
		}
	}
	return all, nil
}

// of returns the directories of a cluster.
func (all directories) of(cluster string) directories {
	return slices.DeleteFunc(slices.Clone(all), func(d *directory) bool { return d.identity.Cluster != cluster })
}

// cluster returns the cluster of all certificates, or "" if there is not exactly one.
func (all directories) cluster() string {
	if len(all) == 0 || len(all.of(all[0].identity.Cluster)) < len(all) {
		return ""
	}
	return all[0].identity.Cluster
}

// sharedCAs returns the CAs that are common to all directories that accept a chain. During a CA
// rotation these are the old and the new CA. A CA that was removed from any of the directories is
// left out.
func (all directories) sharedCAs(chain []*x509.Certificate, now time.Time) (shared []*x509.Certificate, accepted bool) {
	for _, d := range all {
		if !d.accepts(chain, now) {
			continue
		}
		if !accepted {
			shared, accepted = slices.Clone(d.bundle.Certificates), true
		}
		shared = slices.DeleteFunc(shared, func(ca *x509.Certificate) bool { return !slices.ContainsFunc(d.bundle.Certificates, ca.Equal) })
	}
	return shared, accepted
}

// distrusting returns the working directories in dir whose CAs reject the new certificates. They
// have missed a step of a CA rotation.
func distrusting(dir string, made []Made, now time.Time) (paths []string) {
	all, _ := survey(dir) // it was readable a moment ago
	i := slices.IndexFunc(all, func(d *directory) bool { return len(made) > 0 && d.path == made[0].Directory })
	if i < 0 {
		return nil
	}
	for _, d := range all.of(all[i].identity.Cluster) {
		if d.works(now) && !d.accepts(all[i].chain, now) {
			paths = append(paths, d.path)
		}
	}
	return paths
}
