package raft

import (
	"log"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/driver/http"
	"github.com/holdfastdb/holdfast/attack/simulate"
	"github.com/holdfastdb/holdfast/attack/workload"
)

var test = attack.Test{
	Nodes: 3,
	Ports: []string{"client", "peer"},
	Client: &http.Driver{
		Read:   &http.Request{Path: "/keys/{key}"},
		Write:  &http.Request{Method: "PUT", Path: "/keys/{key}", Body: "{value}"},
		Failed: []int{421}, // A follower refuses every request.
	},
	Workload: workload.Options{Name: "register", Operations: []driver.Kind{driver.Read, driver.Write}},
}

func server(wrap func(*raft.NetworkTransport) raft.Transport) simulate.Server {
	return simulate.Server{Main: func(n simulate.Node) {
		log.Fatal(Serve(Config{Dir: n.Dir, Client: n.Address("client"), Peer: n.Address("peer"), Peers: n.All("peer"), Wrap: wrap}))
	}}
}

// TestFinding fails with enough seeds, because of the bug in BUG.md.
func TestFinding(t *testing.T) { simulate.Run(t, test, server(nil)) }

// TestHeartbeats avoids that bug, and fails with many more seeds, because of
// https://github.com/hashicorp/raft/issues/695.
func TestHeartbeats(t *testing.T) {
	simulate.Run(t, test, server(func(tcp *raft.NetworkTransport) raft.Transport { return boundCommits(tcp) }))
}

// TestControl avoids both bugs, and passes.
func TestControl(t *testing.T) {
	simulate.Run(t, test, server(func(tcp *raft.NetworkTransport) raft.Transport { return queuedHeartbeats{boundCommits(tcp)} }))
}

// boundCommits lowers the commit index of each request to the last entry that the request has
// matched.
func boundCommits(tcp *raft.NetworkTransport) boundedTransport {
	bounded := boundedTransport{tcp, make(chan raft.RPC)}
	go func() {
		for rpc := range tcp.Consumer() {
			if request, ok := rpc.Command.(*raft.AppendEntriesRequest); ok {
				request.LeaderCommitIndex = min(request.LeaderCommitIndex, request.PrevLogEntry+uint64(len(request.Entries)))
			}
			bounded.requests <- rpc
		}
	}()
	return bounded
}

type boundedTransport struct {
	*raft.NetworkTransport
	requests chan raft.RPC
}

func (t boundedTransport) Consumer() <-chan raft.RPC { return t.requests }

// queuedHeartbeats passes heartbeats to the main loop, like all other requests. The library's
// handler would run beside that loop, and could raise the term with which a deposed leader then
// appends its entries.
type queuedHeartbeats struct{ boundedTransport }

func (queuedHeartbeats) SetHeartbeatHandler(func(raft.RPC)) {}
