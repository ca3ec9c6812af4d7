package register

import (
	"log"
	"testing"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/driver/http"
	"github.com/holdfastdb/holdfast/attack/simulate"
	"github.com/holdfastdb/holdfast/attack/workload"
)

func TestRegister(t *testing.T) {
	simulate.Run(t, attack.Test{
		Nodes: 3,
		Ports: []string{"http"},
		Client: &http.Driver{
			Read:  &http.Request{Path: "/keys/{key}"},
			Write: &http.Request{Method: "PUT", Path: "/keys/{key}", Body: "{value}"},
		},
		Workload: workload.Options{Name: "register", Operations: []driver.Kind{driver.Read, driver.Write}},
	}, simulate.Server{Main: func(n simulate.Node) {
		log.Fatal(Serve(n.Dir, n.Address("http"), n.All("http")))
	}})
}
