package nodestatus

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// RenewBefore is how long before it expires a certificate should be renewed. The certificates of a
// cluster often all expire on the same day.
const RenewBefore = 60 * 24 * time.Hour

// Warnings returns the problems of a cluster that otherwise works: nodes that accept
// unauthenticated clients, slow nodes, and certificates that expire soon.
func Warnings(reports []Report, now time.Time) []string {
	var exposed, optional, out []string
	for _, r := range reports {
		for _, p := range Problems(r.Status) {
			if p.IsWarning() {
				out = append(out, p.String())
			}
		}
		s := r.Status.GetSecurity()
		if s == nil {
			continue
		}
		id := fmt.Sprint(r.Status.Node)
		if s.Exposed {
			exposed = append(exposed, id)
		}
		if s.Optional {
			optional = append(optional, id)
		}
	}
	if len(optional) > 0 {
		out = append([]string{"also open to clients without TLS: node " + strings.Join(optional, ", ") +
			"; when all nodes and clients use certificates, restart without --tls-optional"}, out...)
	} else if len(exposed) > 0 {
		out = append([]string{"OPEN TO EVERYBODY who reaches node " + strings.Join(exposed, ", ") +
			": use certificates (`holdfast certs create`), or start the nodes with --insecure if this is intended"}, out...)
	}
	return append(out, CertificateWarnings(reports, now)...)
}

// CertificateWarnings returns the warnings about the certificates of nodes and keyspaces.
func CertificateWarnings(reports []Report, now time.Time) (out []string) {
	for _, r := range reports {
		if w := CertificateWarning(r.Status, now); w != "" {
			out = append(out, w)
		}
	}
	return append(out, keyspaceWarnings(reports, now)...)
}

// keyspaceWarnings returns the problems with the certificates of keyspaces.
func keyspaceWarnings(reports []Report, now time.Time) (out []string) {
	hasOwn := map[string]bool{}
	for _, r := range reports {
		for _, p := range r.Status.GetEtcdPorts() {
			hasOwn[p.Keyspace] = hasOwn[p.Keyspace] || p.CertificateExpires != 0
		}
	}
	for _, r := range reports {
		for _, p := range r.Status.GetEtcdPorts() {
			switch ends := time.Unix(p.CertificateExpires, 0).UTC(); {
			case !hasOwn[p.Keyspace]:
			case p.CertificateExpires == 0:
				out = append(out, fmt.Sprintf("node %d serves keyspace %s without the --etcd-tls-dir that other nodes have, so it admits other clients", r.Status.Node, p.Keyspace))
			case ends.Sub(now) < RenewBefore:
				out = append(out, fmt.Sprintf("the certificate of keyspace %s on node %d or its CA is only valid until %s: renew the files in --etcd-tls-dir",
					p.Keyspace, r.Status.Node, ends.Format(time.DateOnly)))
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out) // A keyspace may have several addresses.
}

// CertificateWarning returns the warning that a node's certificate should be renewed, or "".
func CertificateWarning(s *kvpb.NodeStatus, now time.Time) string {
	ends := time.Unix(s.GetSecurity().GetCertificateExpires(), 0).UTC()
	if !s.GetSecurity().GetTls() || ends.Sub(now) >= RenewBefore {
		return ""
	}
	verb := "expires"
	if ends.Before(now) {
		verb = "expired"
	}
	return fmt.Sprintf("the certificate of node %d or its CA %s on %s: `holdfast certs show DIR` says which, and `holdfast certs create --renew` renews certificates",
		s.Node, verb, ends.Format(time.DateOnly))
}

// accessError is the reason for which a node rejects this client.
type accessError string

func (e accessError) Error() string { return string(e) }

// NoResponseError returns the error for reports of which none has a status. It names the first
// cause.
func NoResponseError(reports []Report) error {
	for _, r := range reports {
		if why, denied := errors.AsType[accessError](r.Err); denied {
			return exit.With(exit.Denied, fmt.Errorf("%s rejects this client: %w", r.Endpoint, why), "")
		}
	}
	why := errors.New("no node answered")
	if i := slices.IndexFunc(reports, func(r Report) bool { return r.Err != nil }); i >= 0 {
		why = fmt.Errorf("%w (%s: %w)", why, reports[i].Endpoint, reports[i].Err)
	}
	return exit.With(exit.NotApplied, why, "set --endpoints to nodes of the cluster")
}
