package memberlist

import (
	"log"
	"testing"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/driver/http"
	"github.com/holdfastdb/holdfast/attack/simulate"
	"github.com/holdfastdb/holdfast/attack/workload"
)

func TestEveryElementReachesEveryNode(t *testing.T) {
	simulate.Run(t, attack.Test{
		Nodes: 5,
		Ports: []string{"client", "gossip"},
		Client: &http.Driver{
			Insert:  &http.Request{Method: "PUT", Path: "/sets/{key}/{value}"},
			Members: &http.Request{Path: "/sets/{key}", Value: "*"},
		},
		Workload: workload.Options{Name: "set"},
		Expect:   "durable",
	}, simulate.Server{Main: func(n simulate.Node) {
		log.Fatal(Serve(n.Address("client"), n.Address("gossip"), n.All("gossip")))
	}})
}
