//go:build !linux

package relay

import (
	"errors"
	"net"
)

func setAdmission(net.Listener, admission, admission) error { return errors.ErrUnsupported }

func removeFilter(net.Conn) {}
