package envelope

import (
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/raft/canon"
)

// UsersCheck asks which list of users a node has, or answers that question.
type UsersCheck struct {
	// Run identifies the run of the node that asks, and Asked is the time on its clock. The answer
	// repeats both.
	Run   uint64
	Asked env.Instant
	Step  UsersCheckStep
	// Version is the version of the list of the node that answers.
	Version uint64
}

// UsersCheckStep says who sends a UsersCheck. The numbers are part of the wire format.
type UsersCheckStep uint8

const (
	// UsersQuestion asks for one of the two answers.
	UsersQuestion UsersCheckStep = iota
	// UsersOfPeer is the answer of a node that may be out of date itself.
	UsersOfPeer
	// UsersOfDriver is the answer of a driver that has confirmed its leadership since the question.
	UsersOfDriver
)

// AppendUsersCheck appends a payload of KindUsersCheck.
func AppendUsersCheck(dst []byte, c UsersCheck) []byte {
	return appendNumbers(dst, KindUsersCheck, c.Run, uint64(c.Asked), uint64(c.Step), c.Version)
}

func decodeUsersCheck(r *canon.Reader) UsersCheck {
	return UsersCheck{Run: r.Number(), Asked: env.Instant(r.Number()), Step: UsersCheckStep(r.Upto(uint64(UsersOfDriver))), Version: r.Number()}
}
