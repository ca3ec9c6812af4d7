package users

// withheldKey marks a list that Withhold made. The key of a real list is random.
const withheldKey = "withheld from a removed node...."

// Withhold returns the list for a node that was removed from the cluster. It has no secrets and no
// grants, so no user has access, and it keeps the revocations of other roles. Without any list, the
// node would serve its remaining data to every client with a certificate.
func (l *List) Withhold() *List {
	out := &List{Key: withheldKey, Restricted: true}
	for i := range l.Users {
		if u := &l.Users[i]; u.Revoked && u.Role != RoleUser {
			out.Users = append(out.Users, User{Role: u.Role, Name: u.Name, Revoked: true})
		}
	}
	return out
}

// Withheld reports whether the list is a result of Withhold.
func (l *List) Withheld() bool { return l != nil && l.Key == withheldKey }
