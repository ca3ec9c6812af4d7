package serve

import (
	"context"
	"os"
	"path/filepath"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/loopback"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// checkCertificates checks the certificates of the node and of its keyspaces.
func checkCertificates(ctx context.Context, n *hostNeeds) []finding {
	found := checkCertificate(ctx, n)
	for _, dir := range n.EtcdTLSDirs {
		switch credentials, err := secure.LoadForeign(dir, nil); {
		case err != nil:
			found = append(found, problem("correct --etcd-tls-dir", "%v", err))
		case time.Until(credentials.Expires()) < nodestatus.RenewBefore:
			found = append(found, problem("renew it", "the certificate in %s or its CA is only valid until %s", dir, credentials.Expires().UTC().Format(time.DateOnly)))
		}
	}
	return found
}

// checkCertificate checks the node's certificate, or whether it needs one.
func checkCertificate(_ context.Context, n *hostNeeds) []finding {
	const create = "`holdfast certs create` creates certificates for --tls-dir"
	if n.TLSDir == "" {
		if n.Insecure || loopback.CheckAddress(n.Listen["--listen"]) == nil {
			return []finding{fine("none; anyone who can reach the node has full access")}
		}
		return []finding{problem(create+"; --insecure accepts this", "there is no certificate: anyone who can reach the node may read, write and delete everything")}
	}
	credentials, err := secure.Load(n.TLSDir, nil)
	if err != nil {
		return []finding{problem(create, "%v", err)}
	}
	is, want := credentials.Identity(), secure.NodeIdentity(n.ClusterName, uint64(n.ID))
	left := time.Until(credentials.Expires())
	info, err := os.Stat(filepath.Join(n.TLSDir, secure.KeyFile))
	switch {
	case is != want:
		return []finding{problem("use the directory of this node", "it belongs to %s", is.Mismatch(want))}
	case time.Now().Before(credentials.Validity().From):
		return []finding{problem("check the clock of this machine", "%v", credentials.Validity().Check(time.Now()))}
	case left < nodestatus.RenewBefore && credentials.Validity().LimitedBy != nil:
		return []finding{problem("renew or replace the CA", "it expires on %s, when its CA expires", credentials.Expires().UTC().Format(time.DateOnly))}
	case left < nodestatus.RenewBefore:
		return []finding{problem("renew it with `holdfast certs create`", "it expires on %s", credentials.Expires().UTC().Format(time.DateOnly))}
	case err == nil && info.Mode().Perm()&0o007 != 0:
		return []finding{problem("chmod o-rwx "+filepath.Join(n.TLSDir, secure.KeyFile), "all users of this machine can read its key")}
	}
	return []finding{fine("%s, until %s", is, credentials.Expires().UTC().Format(time.DateOnly))}
}
