package users

import (
	"encoding/binary"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/holdfastdb/holdfast/raft/canon"
)

// Both versions have the same layout. The second tells older programs why they cannot read a list.
const (
	version          = 1
	versionKeyspaces = 2
)

func (l *List) version() byte {
	if l.HasKeyspaces() {
		return versionKeyspaces
	}
	return version
}

// Append appends the encoding of a list (docs/internals/formats.md, "Cluster records").
func Append(dst []byte, l *List) []byte {
	dst = appendBool(canon.AppendString(append(dst, l.version()), l.Key), l.Restricted)
	dst = binary.AppendUvarint(dst, uint64(len(l.Users)))
	for i := range l.Users {
		dst = appendUser(dst, &l.Users[i])
	}
	return dst
}

func appendUser(dst []byte, u *User) []byte {
	dst = appendBool(canon.AppendString(canon.AppendString(dst, u.Role), u.Name), u.Revoked)
	dst = binary.AppendUvarint(dst, uint64(len(u.Grants)))
	for _, g := range u.Grants {
		dst = append(canon.AppendString(dst, g.Prefix), byte(g.Permissions))
	}
	dst = binary.AppendUvarint(dst, uint64(len(u.Tokens)))
	for _, hash := range u.Tokens {
		dst = canon.AppendString(dst, hash)
	}
	return canon.AppendString(dst, u.Password)
}

func appendBool(dst []byte, is bool) []byte {
	if is {
		return append(dst, 1)
	}
	return append(dst, 0)
}

// Decode decodes exactly one valid list.
func Decode(b []byte) (*List, error) {
	r := canon.NewReader(b)
	v := r.Byte()
	if r.Err() == nil && v != version && v != versionKeyspaces {
		return nil, fmt.Errorf("users: format version %d was written by a newer build", v)
	}
	l := &List{Key: r.Text(KeyBytes), Restricted: r.Upto(1) == 1}
	for range r.Upto(MaxUsers) {
		u := User{Role: r.Text(maxName), Name: r.Text(maxName), Revoked: r.Upto(1) == 1}
		for range r.Upto(MaxGrants) {
			u.Grants = append(u.Grants, Grant{Prefix: r.Text(maxPrefix), Permissions: Permissions(r.Byte())})
		}
		for range r.Upto(MaxTokens) {
			u.Tokens = append(u.Tokens, r.Text(TokenBytes))
		}
		u.Password = r.Text(bcryptBytes)
		l.Users = append(l.Users, u)
	}
	err := r.Done()
	if err == nil && v != l.version() {
		err = fmt.Errorf("the entries do not belong to format version %d", v)
	}
	if err == nil {
		err = l.check()
	}
	if err != nil {
		return nil, fmt.Errorf("users: %w", err)
	}
	return l, nil
}

func (l *List) check() error {
	if len(l.Key) != KeyBytes {
		return errors.New("the list has no key")
	}
	size, tokens := len(Append(nil, &List{Key: l.Key}))+1, map[string]bool{} // the number of users may take two bytes
	var scratch []byte
	for i := range l.Users {
		u := &l.Users[i]
		if err := u.Check(); err != nil {
			return fmt.Errorf("%.20s %.128q: %w", u.Role, u.Name, err)
		}
		if i > 0 && l.Users[i-1].compare(u.Role, u.Name) <= 0 {
			return errors.New("the users are not in ascending order")
		}
		for _, hash := range u.Tokens {
			if len(hash) != TokenBytes || tokens[hash] {
				return fmt.Errorf("a token must belong to only one user, and its hash must have %d bytes", TokenBytes)
			}
			tokens[hash] = true
		}
		scratch = appendUser(scratch[:0], u)
		size += len(scratch)
		if size > MaxBytes || i == MaxUsers {
			return fmt.Errorf("the list is full, with %d users or %d KiB: revoke users or grants that are not needed", MaxUsers, MaxBytes>>10)
		}
	}
	return nil
}

// Check returns an error if a list cannot have the entry.
func (u *User) Check() error {
	switch {
	case u.Role != RoleUser && u.Role != RoleViewer && u.Role != RoleOperator && !u.ofKeyspace():
		return errors.New("the role must be user, viewer or operator")
	case u.Name == "" || len(u.Name) > maxName || !utf8.ValidString(u.Name):
		return fmt.Errorf("a name has 1 to %d bytes of UTF-8", maxName)
	case u.ofKeyspace() && u.Revoked, u.Role == RoleKeyspace && len(u.Tokens) > 0:
		return errors.New("a keyspace has no tokens and no revoked entries")
	case !u.isUser() && (len(u.Grants) > 0 || u.Password != ""):
		return errors.New("only users have grants and passwords")
	case u.Role == RoleOperator && len(u.Tokens) > 0:
		return errors.New("operators need certificates, and have no tokens")
	case u.Password != "" && len(u.Password) != PasswordBytes && !(u.ofKeyspace() && IsBcrypt(u.Password)):
		return fmt.Errorf("salt and hash of a password have %d bytes", PasswordBytes)
	case len(u.Grants) > MaxGrants:
		return fmt.Errorf("a user has at most %d prefixes", MaxGrants)
	}
	for i, g := range u.Grants {
		switch {
		case len(g.Prefix) > maxPrefix:
			return fmt.Errorf("a prefix has at most %d bytes, like keys", maxPrefix)
		case g.Permissions == 0 || g.Permissions > Read|Write || i > 0 && g.Prefix <= u.Grants[i-1].Prefix:
			return errors.New("the grants are not in ascending order, or have unknown permissions")
		}
	}
	return nil
}
