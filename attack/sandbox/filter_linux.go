//go:build amd64 || arm64

package sandbox

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// The offsets of the fields in struct seccomp_data. Both architectures are little-endian, so the
// low half of an argument comes first.
const (
	offsetNumber = 0
	offsetArch   = 4
	offsetArgs   = 16
)

// x32Bit marks the calls of the x32 ABI, which shares its architecture code with amd64.
const x32Bit = 0x40000000

// compile translates rules into a classic BPF program.
func compile(rules []Rule) []unix.SockFilter {
	arch := uint32(unix.AUDIT_ARCH_X86_64)
	if runtime.GOARCH == "arm64" {
		arch = unix.AUDIT_ARCH_AARCH64
	}
	// Other ABIs number their calls differently, and would bypass the rules.
	program := []unix.SockFilter{
		load(offsetArch), jump(unix.BPF_JEQ, arch, 1, 0), result(unix.SECCOMP_RET_KILL_PROCESS),
		load(offsetNumber), jump(unix.BPF_JSET, x32Bit, 0, 1), result(unix.SECCOMP_RET_ERRNO | uint32(unix.ENOSYS)),
	}
	for _, r := range rules {
		action := result(unix.SECCOMP_RET_USER_NOTIF)
		if r.Reject != 0 {
			action = result(unix.SECCOMP_RET_ERRNO | uint32(r.Reject))
		}
		body := []unix.SockFilter{action}
		if r.Flags != 0 || r.Equal {
			comparison := uint16(unix.BPF_JSET)
			if r.Equal {
				comparison = unix.BPF_JEQ
			}
			body = []unix.SockFilter{load(offsetArgs + 8*uint32(r.Arg)), jump(comparison, r.Flags, 0, 1), action, load(offsetNumber)}
		}
		program = append(program, jump(unix.BPF_JEQ, uint32(r.Number), 0, uint8(len(body))))
		program = append(program, body...)
	}
	return append(program, result(unix.SECCOMP_RET_ALLOW))
}

func load(offset uint32) unix.SockFilter {
	return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: offset}
}

// jump compares the loaded word with k, and skips one of two numbers of instructions.
func jump(comparison uint16, k uint32, ifTrue, ifFalse uint8) unix.SockFilter {
	return unix.SockFilter{Code: unix.BPF_JMP | comparison | unix.BPF_K, K: k, Jt: ifTrue, Jf: ifFalse}
}

func result(action uint32) unix.SockFilter {
	return unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: action}
}
