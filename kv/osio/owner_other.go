//go:build !unix

package osio

// owner is empty, because on this system new files inherit the permissions of their directory.
type owner struct{}

func foreignOwner(string) (owner, bool) { return owner{}, false }

func (owner) give(uintptr) {}

func (owner) giveDir(string) {}
