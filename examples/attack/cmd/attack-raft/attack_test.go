package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/attack"
	"github.com/holdfastdb/holdfast/attack/cluster"
	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/template"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/history"
)

// The test binary is also the server.
func TestMain(m *testing.M) {
	if os.Getenv("SERVE") != "" {
		main()
	}
	os.Exit(m.Run())
}

func TestNoTicketIsIssuedTwice(t *testing.T) {
	if err := errors.Join(cluster.Check(cluster.Namespaces, 3), cluster.CheckPower()); err != nil {
		t.Skip(err)
	}
	self, err := os.Executable()
	require.NoError(t, err)
	attack.Run(t, attack.Test{
		Nodes: 3, Ports: []string{"client", "peer"},
		Start:    []string{"SERVE=1 " + template.Quote(self) + ` -listen {client} -peer {peer} -peers {each "{peer}"}`},
		Client:   driver.Func(openClient),
		Workload: workload.Options{Name: "tickets", Custom: tickets},
		Faults: []attack.Fault{
			{Kind: "power-loss"},
			{Kind: "partition"},
			// Most transfers fail under the other faults, so they are short and frequent.
			{Kind: "command", Action: transfer{}, For: 100 * time.Millisecond},
		},
		For: 30 * time.Second,
	})
}

// tickets is the workload. The kinds of its operations are methods of HTTP.
var tickets = &workload.Custom{
	Probe: driver.Op{Kind: http.MethodGet, Key: "tickets"},
	Next:  func(int, *rand.Rand) driver.Op { return driver.Op{Kind: http.MethodPost, Key: "tickets", Writes: true} },
	Final: []driver.Op{{Kind: http.MethodGet, Key: "tickets"}},
	Check: func(entries []workload.Entry) (findings []workload.Finding) {
		issued := map[any]workload.Entry{}
		for _, e := range entries {
			if e.Outcome != history.OK || !e.Op.Writes {
				continue
			}
			if first, seen := issued[e.Result.Custom]; seen {
				message := fmt.Sprintf("the ticket %v was issued twice", e.Result.Custom)
				findings = append(findings, workload.Finding{Aspect: "issued-twice", Message: message, Entries: []workload.Entry{first, e}})
			}
			issued[e.Result.Custom] = e
		}
		return findings
	},
}

func openClient(_ context.Context, env driver.Env) (driver.Client, error) {
	return driver.ClientFunc(func(ctx context.Context, op driver.Op) (driver.Result, error) {
		body, err := call(ctx, env, string(op.Kind), "/keys/"+op.Key)
		return driver.Result{Custom: body}, err
	}), nil
}

// transfer is the fault. It is over at once, so there is nothing to undo.
type transfer struct{}

func (transfer) Do(ctx context.Context, env driver.Env) error {
	_, err := call(ctx, env, http.MethodPost, "/transfer")
	return err
}

func (transfer) Undo(context.Context, driver.Env) error { return nil }

// call sends a request to env.Node. It has a connection of its own, so it is never retried.
func call(ctx context.Context, env driver.Env, method, path string) (string, error) {
	transport := &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			conn, err := env.Dial(ctx, address)
			return conn, driver.Unsent(err)
		},
	}
	request, err := http.NewRequestWithContext(ctx, method, "http://"+env.Address("client")+path, nil)
	if err != nil {
		return "", driver.Fatalf("%w", err)
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	switch response.StatusCode {
	case http.StatusOK, http.StatusNotFound:
		return string(body), err
	case http.StatusMisdirectedRequest:
		return "", driver.Failed(errors.New(response.Status), "a follower refuses every request")
	}
	return "", fmt.Errorf("%s: %s", response.Status, body)
}
