package nodestatus

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/internal/plural"
)

// GuardedKeyspaces returns the keyspaces that some node serves with a CA of their own.
func GuardedKeyspaces(reports []Report) (names []string) {
	for _, r := range reports {
		for _, p := range r.Status.GetEtcdPorts() {
			if p.CertificateExpires != 0 {
				names = append(names, p.Keyspace)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// OpenPortWarnings returns a warning if anybody can reach some keyspaces through the main port of a
// node. That is easy to miss while their own ports require certificates.
func OpenPortWarnings(reports []Report, keyspaces ...string) []string {
	var nodes []string
	for _, r := range reports {
		if r.Status.GetSecurity().GetExposed() {
			nodes = append(nodes, fmt.Sprint(r.Status.Node))
		}
	}
	if len(nodes) == 0 || len(keyspaces) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("anybody who reaches the main port of %s %s can export and change %s %s without a certificate, "+
		"whatever --etcd-tls-dir says: start the nodes with --tls-dir (`holdfast certs create`), and without --tls-optional",
		plural.Form(len(nodes), "node", "nodes"), strings.Join(nodes, ", "),
		plural.Form(len(keyspaces), "keyspace", "keyspaces"), strings.Join(keyspaces, ", "))}
}
