package permissions

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
	"github.com/holdfastdb/holdfast/testsuite/inprocess"
	"github.com/holdfastdb/holdfast/testsuite/inprocess/activity/permissions/access"
	"github.com/holdfastdb/holdfast/testsuite/plan"
)

// visitorNames are the clients whose permissions change. Users are listed more often.
var visitorNames = []access.Name{
	{Role: access.User, Name: "ann"},
	{Role: access.User, Name: "ann"},
	{Role: access.User, Name: "ann"},
	{Role: access.User, Name: "bob"},
	{Role: access.User, Name: "bob"},
	{Role: access.User, Name: "bob"},
	{Role: access.Viewer, Name: "vera"},
	{Role: access.Operator, Name: "otto"},
}

// Hashing a password takes as much CPU time as a tenth of a run. So a run tries only a few logins,
// and all runs share the hashes.
const maxPasswordLogins = 2

var passwordHashes = map[string]func() []byte{
	"first":  sync.OnceValue(func() []byte { return auth.HashPassword([]byte("first")) }),
	"second": sync.OnceValue(func() []byte { return auth.HashPassword([]byte("second")) }),
}

// administrator changes the list of users, one change at a time.
type administrator struct {
	*permissions
	random *rand.Rand
	// pending is the request that was not confirmed yet, or nil.
	pending *kvpb.AccessRequest
	// version is the table version of the last confirmed list.
	version uint64
	// withdrawn has the changes that undo the last withdrawal.
	withdrawn []access.Change
}

func newAdministrator(p *permissions) *administrator {
	return &administrator{permissions: p, random: p.run.Stream("administrator")}
}

// work makes changes until ctx ends.
func (a *administrator) work(ctx context.Context, pause time.Duration) {
	o := inprocess.NewOperator(a.run)
	defer o.Close()
	// The first grant locks out all other users, so it gives all keys to the run's other clients.
	first := []access.Change{{Role: access.User, Names: a.otherUsers(), Need: access.Need{Permission: access.ReadWrite}}}
	for _, name := range []string{"ann", "bob"} {
		first = append(first,
			access.Change{Role: access.User, Names: []string{name}, Need: access.Need{Permission: access.ReadWrite, Key: guardedKeys + "a"}},
			access.Change{Role: access.User, Names: []string{name}, Need: access.Need{Permission: a.drawPermission(), Key: guardedKeys}},
			access.Change{Action: access.AddToken, Role: access.User, Names: []string{name}, Secret: secure.NewToken(inprocess.ClusterName)})
	}
	for i := 0; sleep.For(ctx, time.Duration(a.random.Int64N(int64(min(time.Duration(i+1)*pause/6, 2*pause))))); i++ {
		c := a.draw()
		if i < len(first) {
			c = first[i]
		}
		if a.request(c) && !a.send(ctx, o) {
			return
		}
		if i%2 == 0 && !a.keyspaceUsers.change(ctx, o) {
			return
		}
		if i >= len(first) && !a.withdraw(ctx, o) {
			return
		}
		if i >= len(first) && a.random.IntN(8) == 0 && a.requestRestore(ctx, o) && !a.send(ctx, o) {
			return
		}
	}
}

// otherUsers returns the names of all users with a certificate, except the visitors.
func (a *administrator) otherUsers() (names []string) {
	names = []string{"nobody"} // a change needs a name, and the run may have no other user
	for id := range a.run.Cluster.PKI.Dirs() {
		if id.Role == secure.User && !slices.Contains(visitorNames, access.Name{Role: access.User, Name: id.Name}) {
			names = append(names, id.Name)
		}
	}
	return names
}

func (a *administrator) drawPermission() access.Permission {
	return plan.Pick(a.random, access.Read, access.Write, access.ReadWrite)
}

func (a *administrator) draw() access.Change {
	s := a.random
	name := plan.Pick(s, visitorNames...)
	c := access.Change{Role: name.Role, Names: []string{name.Name}}
	var granted []string
	a.locked(func() { granted = slices.Sorted(maps.Keys(a.line.Newest().Entries[name].Grants)) })
	switch n := s.IntN(20); {
	case name.Role == access.Operator && n >= 8: // operators have no tokens
		return a.draw()
	case name.Role == access.User && len(granted) == 0:
		c.Need = access.Need{Permission: a.drawPermission(), Key: plan.Pick(s, "", guardedKeys)}
	case n < 2 || name.Role == access.Operator:
		c.Action = access.Revoke
	case n < 5 || name.Role != access.User:
		c.Action, c.Secret = plan.Pick(s, access.AddToken, access.AddToken, access.OnlyToken), secure.NewToken(inprocess.ClusterName)
	case n < 7:
		c.Action, c.Secret = access.SetPassword, plan.Pick(s, "first", "first", "second", "")
	case n < 12 && len(granted) > 0:
		c.Need = access.Need{Permission: plan.Pick(s, 0, 0, a.drawPermission()), Key: plan.Pick(s, granted...)}
	default:
		c.Need = access.Need{Permission: a.drawPermission(), Key: plan.Pick(s, append([]string{"", guardedKeys}, guardedZones...)...)}
	}
	return c
}

var accessActions = map[access.Action]kvpb.AccessAction{
	access.Grant: kvpb.AccessAction_ACCESS_GRANT, access.AddToken: kvpb.AccessAction_ACCESS_ADD_TOKEN,
	access.OnlyToken: kvpb.AccessAction_ACCESS_REPLACE_TOKENS, access.SetPassword: kvpb.AccessAction_ACCESS_SET_PASSWORD,
	access.Revoke: kvpb.AccessAction_ACCESS_REVOKE, access.Import: kvpb.AccessAction_ACCESS_IMPORT,
	access.RequireUsers: kvpb.AccessAction_ACCESS_REQUIRE_USERS, access.AcceptCertificates: kvpb.AccessAction_ACCESS_ACCEPT_CERTIFICATES,
}

// request makes a change the pending one, and reports whether it is valid.
func (a *administrator) request(c access.Change) bool {
	req := &kvpb.AccessRequest{Action: accessActions[c.Action], Role: c.Role, Names: c.Names}
	ofKeyspace := access.Name{Role: c.Role}.OfKeyspace()
	switch {
	case c.Action == access.Grant:
		req.Prefixes, req.Read, req.Write = [][]byte{[]byte(c.Need.Key)}, c.Need.Permission&access.Read != 0, c.Need.Permission&access.Write != 0
	case c.Action == access.Import:
		req.List = importedList(c)
	case c.Secret == "":
	case c.Action == access.SetPassword && ofKeyspace:
		req.Hash = userHashes()[c.Secret]
	case c.Action == access.SetPassword:
		req.Hash = passwordHashes[c.Secret]()
	default:
		req.Hash = []byte(secure.HashToken(c.Secret))
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	next, valid := a.line.Newest().Apply(c)
	if !valid {
		return false
	}
	a.run.Logf("ACCESS %+v", c)
	a.line.Request(next)
	a.pending = req
	if c.Secret != "" && !ofKeyspace {
		a.secrets = append(a.secrets, access.Principal{Name: access.Name{Role: c.Role, Name: c.Names[0]}, Secret: c.Secret})
	}
	return true
}

// requestRestore exports the list as a backup does, and makes its restore the pending request. That
// must change nothing. It reports whether it got the current list.
func (a *administrator) requestRestore(ctx context.Context, o *inprocess.Operator) bool {
	var resp *kvpb.AccessResponse
	if !o.Insist(ctx, func(ctx context.Context, _ *inprocess.Node, c kvpb.ClusterClient) bool {
		resp, _ = c.Access(ctx, &kvpb.AccessRequest{Action: kvpb.AccessAction_ACCESS_EXPORT}) // resp is nil after an error
		return true
	}) || resp.GetCode() != kvpb.Code_OK || resp.TableVersion != a.version || len(resp.Users) == 0 {
		return false
	}
	a.run.Logf("ACCESS restore")
	a.pending = &kvpb.AccessRequest{Action: kvpb.AccessAction_ACCESS_RESTORE, List: resp.List}
	a.locked(func() { a.line.Request(a.line.Newest()) })
	return true
}

// complete repeats the pending request, if there is one, and reports whether it was confirmed.
func (a *administrator) complete(ctx context.Context) bool {
	o := inprocess.NewOperator(a.run)
	defer o.Close()
	return a.pending == nil || a.send(ctx, o)
}

// send repeats the pending request until it is confirmed, and checks the resulting list.
func (a *administrator) send(ctx context.Context, o *inprocess.Operator) bool {
	var resp *kvpb.AccessResponse
	if !o.Insist(ctx, func(ctx context.Context, _ *inprocess.Node, c kvpb.ClusterClient) bool {
		resp, _ = c.Access(ctx, a.pending) // resp is nil after an error
		return resp.GetCode() == kvpb.Code_OK
	}) {
		a.run.Logf("ACCESS is not confirmed: %v", resp)
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if got, want := listedUsers(resp), expectedUsers(a.line.Newest()); !slices.Equal(got, want) || !resp.Restricted || resp.TableVersion < a.version {
		a.violate("list", "table %d has the users %q, but the changes since table %d result in %q", resp.TableVersion, got, a.version, want)
	}
	a.pending, a.version = nil, resp.TableVersion
	a.line.Confirm(a.version)
	a.run.Logf("ACCESS is in table %d", a.version)
	a.run.Count("changes of permissions", 1)
	return true
}

// listedUsers describes the users in a response in the same way as expectedUsers.
func listedUsers(resp *kvpb.AccessResponse) []string {
	l := access.List{Entries: map[access.Name]access.Entry{}}
	for _, u := range resp.Users {
		e := access.Entry{Revoked: u.Revoked, Grants: map[string]access.Permission{}, Tokens: make([]string, u.Tokens)}
		if u.Password {
			e.Password = "set"
		}
		for _, g := range u.Grants {
			if g.Read {
				e.Grants[string(g.Prefix)] |= access.Read
			}
			if g.Write {
				e.Grants[string(g.Prefix)] |= access.Write
			}
		}
		l.Entries[access.Name{Role: u.Role, Name: u.Name}] = e
	}
	return expectedUsers(l)
}

// expectedUsers describes a list without its secrets. It omits revoked users, who are no different
// from users without an entry.
func expectedUsers(l access.List) (lines []string) {
	for name, e := range l.Entries {
		if !e.Revoked || name.Role != access.User {
			lines = append(lines, fmt.Sprintf("%v: revoked %t, grants %v, %d tokens, password %t", name, e.Revoked, e.Grants, len(e.Tokens), e.Password != ""))
		}
	}
	slices.Sort(lines)
	return lines
}
