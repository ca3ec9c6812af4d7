package users

// RightsOf is the former name of PermissionsOf.
func RightsOf(read, write bool) Permissions { return PermissionsOf(read, write) }
