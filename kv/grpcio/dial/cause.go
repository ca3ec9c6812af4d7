package dial

import (
	"strings"
	"syscall"

	"google.golang.org/grpc/status"
)

// connectErrors are the usual reasons why the system cannot open a connection.
var connectErrors = []syscall.Errno{syscall.ECONNREFUSED, syscall.EHOSTUNREACH, syscall.ENETUNREACH, syscall.ETIMEDOUT}

// Cause returns the cause of a failed gRPC call for display, without the context that gRPC and the
// network library add. gRPC keeps only the text of a dialer's error.
func Cause(err error) string {
	message := status.Convert(err).Message()
	for _, errno := range connectErrors {
		if strings.Contains(message, errno.Error()) {
			return errno.Error()
		}
	}
	for _, prefix := range []string{"error while dialing: ", "desc = "} {
		if _, cause, found := strings.Cut(message, prefix); found {
			return strings.Trim(cause, `"`)
		}
	}
	return message
}
