package driver

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAHostIsKnownByItsNameAndAtAnyPort(t *testing.T) {
	envOf := func(first, second string) Env {
		return Env{Nodes: []Node{{1, map[string]string{"client": first}}, {2, map[string]string{"client": second}}}}
	}
	hosts, shared := envOf("10.77.0.1:80", "10.77.0.2:80"), envOf("127.0.0.1:1", "127.0.0.1:2")
	for address, want := range map[string]string{"10.77.0.2:80": "2 client", "n2:80": "2 client", "n1:81": "1 ", "n3:80": "0 ", "": "0 "} {
		id, port := hosts.NodeAt(address)
		require.Equal(t, want, fmt.Sprint(id, " ", port), address)
	}
	for address, want := range map[string]int{"127.0.0.1:2": 2, "127.0.0.1:3": 0, "n1:1": 0} {
		id, _ := shared.NodeAt(address)
		require.Equal(t, want, id, address)
	}
}
