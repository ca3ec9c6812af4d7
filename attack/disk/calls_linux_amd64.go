package disk

import "golang.org/x/sys/unix"

// legacyCalls are the calls that newer architectures have replaced with openat.
var legacyCalls = []call{
	{number: unix.SYS_OPEN, arg: 1, flags: unix.O_TRUNC, handle: truncateFirstArgument},
	{number: unix.SYS_CREAT, handle: truncateFirstArgument},
}

func truncateFirstArgument(r *request) error { return r.truncatePath(unix.AT_FDCWD, 0, 0) }
