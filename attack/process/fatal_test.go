package process

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheFatalLineIsFoundAmongWarningsAndStackTraces(t *testing.T) {
	for output, want := range map[string]string{
		"ready\nbye\n": "",
		"info runtime/panic.go:860 opened\npanic: invalid freelist page: 0, page type is unknown\n":                                       "panic: invalid freelist page: 0, page type is unknown",
		"holdfast: 12:00 the power failed\nready\n":                                                                                       "",
		"warning: cannot raise the limit\n    [ERROR] agent: Failed to setup node ID: uuid string is wrong length\n    Exit code: 1\n":    "[ERROR] agent: Failed to setup node ID: uuid string is wrong length",
		"\x1b[31mpanic: the write-ahead log is out of order at entry 12345\x1b[0m\n\ngoroutine 1:\npanic(0x1)\nmain.fail()\n":             "panic: the write-ahead log is out of order at entry 12345",
		"java.io.IOException: the file currentEpoch is empty or missing\n\tat Peer.readOrFail(Peer.java:1)\n\tat Errors.main(E.java:1)\n": "java.io.IOException: the file currentEpoch is empty or missing",
		"BOOT FAILED\n===========\nException during startup:\n\nerror:{case_clause,{ok,[]}}\n\n    in rabbit:start\n":                     "BOOT FAILED Exception during startup: error:{case_clause,{ok,[]}}",
	} {
		require.Equal(t, want, FatalLine(output))
	}
}
