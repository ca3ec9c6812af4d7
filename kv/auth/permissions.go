package auth

import (
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// Permissions is a set of permissions that a client has, or that a request requires.
type Permissions uint8

const (
	// Read and Write apply to keys and values. They have the same values as in packages kvop and
	// users.
	Read Permissions = 1 << iota
	Write
	// View allows reading the state of the cluster.
	View
	// Operate allows changing nodes, members, leaders and users.
	Operate
	// Peer allows sending messages as a node.
	Peer

	// None is required for what every authenticated client may do.
	None Permissions = 0
	// Data is the set of all permissions for keys.
	Data = Read | Write
	// All is the set of all permissions.
	All = Data | View | Operate | Peer
)

// ForOperation returns the permissions that an operation without a condition or a lease requires on
// its key.
func ForOperation(kind kvop.Kind) Permissions { return Permissions(kind.Permission()) }

// permissionsOf returns the permissions of a role.
func permissionsOf(role secure.Role) Permissions {
	switch role {
	case secure.Node:
		return All
	case secure.Operator:
		return All &^ Peer
	case secure.Viewer:
		return View
	case secure.User:
		return Data
	}
	return None
}

// rolesWith names the roles that have the permissions that a client is missing, for error messages.
func rolesWith(missing Permissions) string {
	switch {
	case missing&Peer != 0:
		return "a node"
	case missing&Operate != 0:
		return "an operator"
	case missing&View != 0:
		return "a viewer or an operator"
	}
	return "a user or an operator"
}
