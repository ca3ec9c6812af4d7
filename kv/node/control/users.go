package control

import (
	"github.com/holdfastdb/holdfast/kv/auth/users"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
)

// Access changes users or their permissions, and responds with all users once the change is
// recorded. It is idempotent. key becomes users.Change.Key.
func (o *Operator) Access(req *kvpb.AccessRequest, key string, reply func(*kvpb.AccessResponse)) {
	if req.Action == kvpb.AccessAction_ACCESS_EXPORT {
		reply(o.exportUsers())
		return
	}
	if !o.cfg.sharded() {
		reply(&kvpb.AccessResponse{Code: kvpb.Code_INVALID, Message: "per-prefix permissions require a sharded cluster"})
		return
	}
	change := changeOf(req, key)
	// Force a linearizable read, or a deposed driver could conclude from its old records that a
	// user is already revoked.
	o.driver.stale = true
	var records *placement.State
	o.changeRecords(func(s *placement.State) (placement.Txn, error) {
		records = s
		switch {
		case !s.Bootstrapped():
			return placement.Txn{}, errBusy
		case req.Action == kvpb.AccessAction_ACCESS_LIST:
			return placement.Txn{}, nil
		case req.Action == kvpb.AccessAction_ACCESS_RESTORE:
			return placement.RestoreUsers(s, req.List, key)
		case req.Action == kvpb.AccessAction_ACCESS_IMPORT:
			return placement.ImportUsers(s, users.KeyspaceOf(req.Role), req.List, key)
		}
		return placement.ChangeUsers(s, change)
	}, func(outcome *kvpb.ManageNodeResponse) {
		resp := &kvpb.AccessResponse{Code: outcome.Code, Message: outcome.Message, LeaderNode: outcome.LeaderNode, LeaderAddress: outcome.LeaderAddress}
		if resp.Code == kvpb.Code_OK {
			describeUsers(resp, records)
		}
		reply(resp)
	})
}

// exportUsers returns the users in this node's table. It does not involve the driver, so that a
// cluster can still be backed up when its metadata group has no leader. Clients ask several nodes,
// and take the response with the highest table version.
func (o *Operator) exportUsers() *kvpb.AccessResponse {
	resp, table := &kvpb.AccessResponse{Code: kvpb.Code_OK}, o.dir.table
	var list *users.List
	switch {
	case !o.cfg.sharded():
	case table == nil:
		return &kvpb.AccessResponse{Code: kvpb.Code_UNAVAILABLE, Message: "this node does not know the users of its cluster yet"}
	default:
		list = table.Users
		describeUsers(resp, table)
	}
	resp.List = users.Append(nil, list.Export())
	return resp
}

var accessActions = map[kvpb.AccessAction]users.Action{
	kvpb.AccessAction_ACCESS_GRANT: users.SetGrants, kvpb.AccessAction_ACCESS_ADD_TOKEN: users.AddToken,
	kvpb.AccessAction_ACCESS_REPLACE_TOKENS: users.ReplaceTokens, kvpb.AccessAction_ACCESS_SET_PASSWORD: users.SetPassword,
	kvpb.AccessAction_ACCESS_REVOKE: users.Revoke, kvpb.AccessAction_ACCESS_REQUIRE_USERS: users.RequireUsers,
	kvpb.AccessAction_ACCESS_ACCEPT_CERTIFICATES: users.AcceptCertificates,
}

func changeOf(req *kvpb.AccessRequest, key string) *users.Change {
	c := &users.Change{Action: accessActions[req.Action], Role: req.Role, Names: req.Names, Hash: string(req.Hash), Key: key}
	for _, p := range req.Prefixes {
		c.Prefixes = append(c.Prefixes, string(p))
	}
	c.Permissions = users.PermissionsOf(req.Read, req.Write)
	return c
}

// describeUsers adds the users to a response, without the hashes of their secrets.
func describeUsers(resp *kvpb.AccessResponse, s *placement.State) {
	if s.Users == nil {
		return
	}
	resp.TableVersion, resp.Restricted = s.UsersVersion, s.Users.Restricted
	for i := range s.Users.Users {
		u := &s.Users.Users[i]
		out := &kvpb.AccessUser{Role: u.Role, Name: u.Name, Revoked: u.Revoked, Tokens: uint32(len(u.Tokens)), Password: u.Password != ""}
		for _, g := range u.Grants {
			out.Grants = append(out.Grants, &kvpb.AccessGrant{Prefix: []byte(g.Prefix), Read: g.Permissions&users.Read != 0, Write: g.Permissions&users.Write != 0})
		}
		resp.Users = append(resp.Users, out)
	}
}
