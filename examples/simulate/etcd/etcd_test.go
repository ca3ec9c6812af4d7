package etcd

import (
	"fmt"
	"log"
	"net/url"
	"strings"
	"testing"

	"go.etcd.io/etcd/server/v3/embed"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/driver/etcd"
	"github.com/holdfastdb/holdfast/attack/simulate"
	"github.com/holdfastdb/holdfast/attack/workload"
)

func TestEtcd(t *testing.T) {
	simulate.Run(t, attack.Test{
		Nodes:  3,
		Ports:  []string{"client", "peer"},
		Client: &etcd.Driver{},
		// Invalid writes would first show another bug of this version, which etcd-txn.yaml in
		// examples/attack describes.
		Workload: workload.Options{Name: "register", InvalidWrites: new(false)},
	}, simulate.Server{Main: serve})
}

func serve(n simulate.Node) {
	urls := func(port string) []url.URL { return []url.URL{{Scheme: "http", Host: n.Address(port)}} }
	var members []string
	for i, peer := range n.All("peer") {
		members = append(members, fmt.Sprintf("n%d=http://%s", i+1, peer))
	}
	c := embed.NewConfig()
	c.Name, c.Dir, c.InitialCluster = fmt.Sprint("n", n.ID), n.Dir, strings.Join(members, ",")
	c.ListenClientUrls, c.AdvertiseClientUrls = urls("client"), urls("client")
	c.ListenPeerUrls, c.AdvertisePeerUrls = urls("peer"), urls("peer")
	server, err := embed.StartEtcd(c)
	if err != nil {
		log.Fatal(err)
	}
	select {
	case err := <-server.Err():
		log.Fatal(err)
	case <-server.Server.StopNotify():
		log.Fatal("etcd has stopped")
	}
}
