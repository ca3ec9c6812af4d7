package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/cluster"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/outcome"
	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/backup"
	"github.com/holdfastdb/holdfast/kv/feature"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// exportTimeout bounds the call to one node, so that an unresponsive node does not hold up the
// others.
const exportTimeout = 2 * time.Second

// exportUsers returns the newest list of users that any of the nodes has. It returns nil if the
// nodes are too old to export it.
func (o *connection) exportUsers(ctx context.Context, addresses []string) (*backup.Users, error) {
	addresses = slices.Compact(slices.Sorted(slices.Values(addresses)))
	for deadline := time.Now().Add(o.Timeout); ; {
		responses, errs := make([]*kvpb.AccessResponse, len(addresses)), make([]error, len(addresses))
		var calls sync.WaitGroup
		for i, address := range addresses {
			calls.Go(func() { responses[i], errs[i] = askUsers(ctx, address) })
		}
		calls.Wait()
		if newest := newestExport(responses); newest != nil {
			return savedUsers(newest)
		}
		if slices.Contains(errs, nodestatus.ErrUnsupported) {
			return nil, nil
		}
		if i := slices.IndexFunc(errs, dial.Refused); i >= 0 {
			return nil, exit.With(exit.Denied, fmt.Errorf("cannot read the users: %s", connect.Cause(errs[i])), "")
		}
		if time.Now().After(deadline) {
			return nil, exit.With(exit.NotApplied, fmt.Errorf("cannot read the users: %s: %s", addresses[0], connect.Cause(errs[0])),
				"safe to retry; "+outcome.ReachableHint)
		}
		if !sleep.For(ctx, retryPause) {
			return nil, exit.ErrInterrupted
		}
	}
}

// askUsers asks one node for its list. The error is nodestatus.ErrUnsupported if the node cannot
// export it.
func askUsers(ctx context.Context, address string) (*kvpb.AccessResponse, error) {
	conn, err := connect.Open(ctx, address)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, exportTimeout)
	defer cancel()
	resp, err := kvpb.NewClusterClient(conn).Access(ctx, &kvpb.AccessRequest{Action: kvpb.AccessAction_ACCESS_EXPORT})
	// An older node treats the request like any other that needs an operator and the driver.
	switch {
	case connect.Unsupported(err),
		status.Code(err) == codes.Unauthenticated && connect.ClusterOf(ctx) == "",
		dial.RejectionReason(err) == kvpb.Reason_METHOD_NOT_PERMITTED,
		resp.GetCode() == kvpb.Code_INVALID, resp.GetCode() == kvpb.Code_NOT_LEADER:
		return nil, nodestatus.ErrUnsupported
	case err != nil:
		return nil, err
	case resp.Code != kvpb.Code_OK:
		return nil, errors.New(resp.Message)
	}
	return resp, nil
}

func newestExport(responses []*kvpb.AccessResponse) (newest *kvpb.AccessResponse) {
	for _, r := range responses {
		if r != nil && (newest == nil || r.TableVersion > newest.TableVersion) {
			newest = r
		}
	}
	return newest
}

func savedUsers(resp *kvpb.AccessResponse) (*backup.Users, error) {
	list, err := users.Decode(resp.List)
	if err != nil {
		return nil, fmt.Errorf("cannot read the users: %w", err)
	}
	saved := &backup.Users{Encoded: resp.List}
	for _, described := range resp.Users {
		if u := list.Find(described.Role, described.Name); described.Password && u != nil && u.Password == "" {
			saved.OmittedPasswords = append(saved.OmittedPasswords, u.Label())
		}
	}
	return saved, nil
}

// userPlan is what a restore does about the users.
type userPlan struct {
	// list is what to record in the cluster, nil for nothing.
	list     *users.List
	warnings []string
}

// userMerge decides which users a cluster has after a restore.
type userMerge struct {
	current *users.List
	saved   *backup.Users
	// operator is the name of the operator who runs the restore.
	operator string
	// changed is set for an update. It reports whether the old cluster may have changed a name
	// since the backup that the cluster was restored from.
	changed func(role, name string) bool

	// The names that must be reported to the operator.
	kept, removed, withoutPassword []string
	sparedOperator                 bool
}

// choose implements the callback of users.List.Merge.
func (m *userMerge) choose(current, saved *users.User) *users.User {
	named := current
	if named == nil {
		named = saved
	}
	switch {
	case saved != nil && saved.Revoked && saved.Role == users.RoleOperator && saved.Name == m.operator:
		m.sparedOperator = true
		return nil
	case m.changed != nil && !m.changed(named.Role, named.Name):
		return current
	case saved == nil && m.changed != nil:
		if !current.Revoked && current.Role != users.RoleKeyspace { // Merge keeps both.
			m.removed = append(m.removed, current.Label())
		}
		return nil
	case saved == nil:
		return current
	}
	next := *saved
	omitted := (saved.Role == users.RoleUser || users.KeyspaceOf(saved.Role) != "") && slices.Contains(m.saved.OmittedPasswords, saved.Label())
	switch {
	case current != nil && m.changed == nil:
		// What an operator has set up in the new cluster is more recent than the backup.
		next = *current
		if !next.Revoked && len(next.Tokens) == 0 && next.Password == "" {
			next.Tokens, next.Password = saved.Tokens, saved.Password
		}
		if !next.Equal(saved) {
			m.kept = append(m.kept, next.Label())
		}
	case current != nil && omitted:
		next.Password = current.Password
	}
	if omitted && next.Password == "" && !next.Revoked {
		m.withoutPassword = append(m.withoutPassword, next.Label())
	}
	return &next
}

func (m *userMerge) plan() (*userPlan, error) {
	list, err := m.current.Merge(m.saved.List(), m.choose)
	if err != nil {
		return nil, rejection("the users of the backup cannot be added to those of the cluster: "+err.Error(), skipUsersHint)
	}
	p := &userPlan{list: list}
	warn := func(format string, names []string) {
		if len(names) > 0 {
			p.warnings = append(p.warnings, fmt.Sprintf(format, listNames(names)))
		}
	}
	warn("these users keep the grants and credentials that they already have in this cluster, which differ from the backup: %s", m.kept)
	warn("these users are removed, because the backup does not have them: %s", m.removed)
	warn("the backup was made without an operator's certificate, so it lacks the passwords of %s: set them with `holdfast access password`", m.withoutPassword)
	if m.sparedOperator {
		warn("operator %s is revoked in the backup, but runs this restore and stays valid: if the revoked certificate also works in this "+
			"cluster, run `holdfast access revoke --role operator` as another operator", []string{m.operator})
	}
	return p, nil
}

func listNames(names []string) string {
	const most = 10
	text := strings.Trim(fmt.Sprintf("%q", names[:min(len(names), most)]), "[]")
	if len(names) > most {
		text += fmt.Sprintf(" and %d more", len(names)-most)
	}
	return text
}

const skipUsersHint = "--skip-users restores the keys without the users, grants and revocations"

// planUsers decides what to do about the users of a backup. It writes nothing. changed is as in
// userMerge.
func (r *restoration) planUsers(ctx context.Context, changed func(role, name string) bool) (*userPlan, error) {
	h := r.from.header()
	const effect = "every user with a certificate, even a revoked one, may read and write all keys until `holdfast access` restricts them"
	ofKeyspaces := h.Users != nil && h.Users.List().HasKeyspaces()
	if ofKeyspaces && (r.skipUsers || r.TLSDir == "") {
		r.warn("the users of keyspaces and --auth users are not restored: every certificate of a CA in --etcd-tls-dir may use all keys of its keyspace")
	}
	switch {
	case h.Users == nil:
		return &userPlan{warnings: []string{"this backup is from an older version and has no users, grants or revocations: in a secure cluster, " + effect}}, nil
	case h.Users.List().Empty():
		return &userPlan{}, nil
	case r.skipUsers:
		return &userPlan{warnings: []string{"--skip-users leaves out the users, grants and revocations of the backup: " + effect}}, nil
	}
	t, err := r.target(ctx)
	switch {
	case err != nil:
		return nil, err
	case r.TLSDir == "":
		return &userPlan{warnings: []string{"the users, grants and revocations of the backup are not restored, because this cluster is insecure: " +
			"whoever can reach it may read and write all keys"}}, nil
	case !t.sharded:
		return nil, rejection("the backup has users, which an unsharded cluster cannot enforce", "restore into a sharded cluster; "+skipUsersHint)
	case t.supported < feature.LevelBounds || t.level < feature.LevelExpiry, ofKeyspaces && t.level < feature.LevelQuotas:
		return nil, rejection("the backup has users, and the cluster is too old to restore them", upgradeHint+"; "+skipUsersHint)
	}
	current, err := r.exportUsers(ctx, t.addresses)
	if err != nil {
		return nil, err
	}
	credentials, err := secure.LoadClient(r.TLSDir, r.TokenFile)
	if err != nil {
		return nil, err
	}
	m := &userMerge{current: current.List(), saved: h.Users, operator: credentials.Identity().Name, changed: changed}
	if m.current.Empty() {
		m.changed = nil
	}
	p, err := m.plan()
	if err == nil && h.ClusterName != t.name && slices.ContainsFunc(h.Users.List().Users, func(u users.User) bool { return len(u.Tokens) > 0 }) {
		p.warnings = append(p.warnings, fmt.Sprintf("the tokens in the backup name cluster %q, so the Go client and the command line "+
			"do not send them to cluster %q: create new ones with `holdfast access token`", h.ClusterName, t.name))
	}
	return p, err
}

// restoreUsers carries out a plan, and returns when the nodes enforce it.
func (r *restoration) restoreUsers(ctx context.Context, p *userPlan) error {
	for _, text := range p.warnings {
		r.warn("%s", text)
	}
	if p.list == nil {
		return nil
	}
	down, err := cluster.RestoreUsers(ctx, r.streams, r.Options, p.list)
	for _, address := range down {
		r.warn("the node at %s does not respond: it enforces the restored permissions once it has reached the other nodes", address)
	}
	isMode := func(u users.User) bool { return u.Role == users.RoleKeyspace }
	r.result.Users = len(slices.DeleteFunc(slices.Clone(p.list.Users), isMode))
	return err
}

// changedUsers returns whether a name differs between the backups of a history, from the origin on.
// Without a history, any name may have changed.
func changedUsers(history [][]*backup.File, origin backup.ID) func(role, name string) bool {
	var lists []*users.List
	for _, f := range slices.Concat(history...) {
		if f.Header.ID == origin || lists != nil && f.Header.Users != nil {
			lists = append(lists, f.Header.Users.List())
		}
	}
	return func(role, name string) bool {
		return lists == nil || slices.ContainsFunc(lists, func(l *users.List) bool { return !l.Find(role, name).Equal(lists[0].Find(role, name)) })
	}
}
