package console

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/cluster"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/connect"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/exit"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/grpcio"
	"github.com/holdfastdb/holdfast/kv/grpcio/grpctest"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/placement"
)

// html is a name that a page must not take for HTML.
const html = "<img src=x onerror=alert(1)>"

// fakeNode is node 1 of two. It drives the placement, leads all groups, and has a slow disk. Node 2
// is dead.
type fakeNode struct {
	kvpb.UnimplementedClusterServer
	address string
}

func (n *fakeNode) Status(context.Context, *kvpb.StatusRequest) (*kvpb.NodeStatus, error) {
	lead := func(group uint64) *kvpb.GroupStatus {
		return &kvpb.GroupStatus{Group: group, Role: "leader", Term: 3, LeaderNode: 1}
	}
	return &kvpb.NodeStatus{
		Node: 1, Cluster: 7, ClusterName: html, Sharded: true, TableVersion: 5, Groups: []*kvpb.GroupStatus{lead(1), lead(placement.MetaGroup)},
	}, nil
}

func (n *fakeNode) Placement(context.Context, *kvpb.PlacementRequest) (*kvpb.PlacementResponse, error) {
	all := []uint64{1, 2}
	return &kvpb.PlacementResponse{
		Code: kvpb.Code_OK, Driver: true, TableVersion: 5, Partitions: 1, Replicas: 2,
		Nodes: []*kvpb.PlacedNode{
			{Node: 1, Address: n.address, State: "up", Zone: html, Alive: true, Held: 1, Led: 1},
			{Node: 2, State: "up", Dead: true, SilentMs: 60_000, Held: 1},
		},
		Groups: []*kvpb.PlacedGroup{
			{Group: 1, Wanted: all, Holds: all, Leader: 1, Phase: "under-replicated"},
			{Group: placement.MetaGroup, Metadata: true, Wanted: all, Holds: all, Leader: 1, Phase: "ok"},
		},
	}, nil
}

func (n *fakeNode) Recent(context.Context, *kvpb.RecentRequest) (*kvpb.RecentResponse, error) {
	r := &kvpb.RecentResponse{Node: 1, LatencyBounds: []float64{0.001, 0.01}, CommitBounds: []float64{0.1, 0.2}}
	for age := uint64(60_000); age > 0; age -= 10_000 {
		r.Samples = append(r.Samples, &kvpb.Sample{
			AgeMs: age, LengthMs: 10_000, Responses: []uint32{0, 500}, Latencies: []uint32{90, 10}, Commits: []uint32{0, 50},
		})
	}
	r.Samples[2].Responses = []uint32{0, 500, 0, 0, 3}
	// After an older sample, the node was down for two minutes.
	r.Samples = append([]*kvpb.Sample{{AgeMs: 180_000, LengthMs: 10_000, Responses: []uint32{0, 70}}}, r.Samples...)
	return r, nil
}

// startNode returns the address of a fake node, and how to stop it.
func startNode(t *testing.T) (address string, stop func()) {
	t.Helper()
	l := testport.Listen(t)
	node := &fakeNode{address: l.Addr().String()}
	return node.address, grpctest.Serve(t, l, func(s *grpc.Server) { kvpb.RegisterClusterServer(s, node) }, grpcio.ServerOptions()...)
}

// handlerFor is the handler of a console that asks one node.
func handlerFor(t *testing.T, address string) http.Handler {
	a := newAsker(t.Context(), connect.Options{Endpoints: []string{address}, Timeout: time.Minute})
	return Handler(a.state, a.recent)
}

// get asks a handler as a browser does, after change has changed the request.
func get(h http.Handler, path string, change func(*http.Request)) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodGet, path, nil)
	r.Host = "127.0.0.1:7080"
	if change != nil {
		change(r)
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

// CONSOLE-4. Goal: the page names the problems of a cluster with a dead node, and says when no node
// answers. Method: ask a fake node, then stop it.
func TestProblemsAreNamed(t *testing.T) {
	address, stop := startNode(t)
	h := handlerFor(t, address)
	w := get(h, "/state", nil)
	require.Equal(t, http.StatusOK, w.Code, w.Body)
	var v cluster.Overview
	require.NoError(t, json.Unmarshal(w.Body.Bytes(), &v))
	require.Equal(t, "node 2 is down (last heartbeat 1m ago); the replicas of 1 partition cannot be rebuilt without a majority: keep its disk", v.Problems[0].Text)
	require.Contains(t, v.Problems[0].Fix, "`holdfast recover`")
	require.Equal(t, "1", v.UnderReplicated)

	stop()
	w = get(h, "/state", nil)
	require.Equal(t, http.StatusBadGateway, w.Code)
	require.Contains(t, w.Body.String(), address)
	require.Contains(t, w.Body.String(), `"next":"`)
}

// CONSOLE-1: foreign hosts and other methods are rejected.
func TestOnlyReadersOnThisMachineAreServed(t *testing.T) {
	h := Handler(func(context.Context) (*cluster.Overview, error) { return &cluster.Overview{}, nil }, func(context.Context) (*cluster.Recent, error) { return &cluster.Recent{}, nil })
	for _, path := range []string{"/", "/state", "/recent"} {
		require.Equal(t, http.StatusOK, get(h, path, nil).Code)
		w := get(h, path, func(r *http.Request) { r.Host = "holdfast.example:7080" })
		require.Equal(t, http.StatusForbidden, w.Code)
		require.Contains(t, w.Body.String(), "use 127.0.0.1 or localhost")
		for _, method := range []string{http.MethodPost, http.MethodPut, http.MethodDelete, http.MethodOptions} {
			w := get(h, path, func(r *http.Request) { r.Method = method })
			require.Equal(t, http.StatusMethodNotAllowed, w.Code, method)
		}
	}
	require.Equal(t, http.StatusNotFound, get(h, "/nowhere", nil).Code)
}

// CONSOLE-2: names with HTML arrive as text in JSON, the script never makes HTML of text, and no
// file mentions another address.
func TestNamesStayText(t *testing.T) {
	address, _ := startNode(t)
	h := handlerFor(t, address)
	w := get(h, "/state", nil)
	require.Equal(t, "application/json", w.Header().Get("Content-Type"))
	require.Equal(t, "nosniff", w.Header().Get("X-Content-Type-Options"))
	require.NotContains(t, w.Body.String(), "<")
	var v cluster.Overview
	require.NoError(t, json.Unmarshal(w.Body.Bytes(), &v))
	require.Equal(t, []string{html, html}, []string{v.Cluster, v.Nodes[0].Zone})

	for pattern, f := range files {
		w := get(h, strings.TrimSuffix(strings.TrimPrefix(pattern, "GET "), "{$}"), nil)
		require.Equal(t, http.StatusOK, w.Code, pattern)
		require.Equal(t, f.Kind, w.Header().Get("Content-Type"))
		require.Contains(t, w.Header().Get("Content-Security-Policy"), "default-src 'none'")
		require.NotRegexp(t, regexp.MustCompile(`https?://|url\(|@import|innerHTML|outerHTML|insertAdjacent|document\.write|eval\(`),
			strings.ReplaceAll(w.Body.String(), "/*! https://github.com/leeoniya/uPlot", ""), f.Name) // a comment
	}
	embedded := 0
	require.NoError(t, fs.WalkDir(page, ".", func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			embedded++
		}
		return err
	}))
	require.Len(t, files, embedded)
}

// CONSOLE-3: a second reader waits for the first one, whose query ends when it leaves.
func TestOneRequestAtATimeAsksTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asking := 0
		h := Handler(func(ctx context.Context) (*cluster.Overview, error) {
			asking++
			<-ctx.Done()
			return nil, ctx.Err()
		}, nil)
		var leave []context.CancelFunc
		for range 2 {
			ctx, cancel := context.WithCancel(t.Context())
			leave = append(leave, cancel)
			go get(h, "/state", func(r *http.Request) { *r = *r.WithContext(ctx) })
			synctest.Wait()
		}
		require.Equal(t, 1, asking)
		leave[0]()
		synctest.Wait()
		require.Equal(t, 2, asking)
		leave[1]()
	})
	address, _ := startNode(t)
	gone, leave := context.WithCancel(t.Context())
	leave()
	_, err := newAsker(t.Context(), connect.Options{Endpoints: []string{address}, Timeout: time.Minute}).state(gone)
	require.Error(t, err)
}

// CONSOLE-6: samples are fetched without a page, but never during another query.
func TestSamplesAreRecordedWithoutAPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Int32
		busy := make(chan struct{}, 1)
		go record(t.Context(), busy, func(context.Context) (*cluster.Recent, error) {
			asked.Add(1)
			return nil, errors.New("no node responds")
		})
		time.Sleep(recordInterval * 5 / 2)
		require.EqualValues(t, 3, asked.Load())
		busy <- struct{}{}
		time.Sleep(time.Minute)
		require.EqualValues(t, 3, asked.Load())
	})
}

// Goal: mistakes on the command line are explained. Method: some.
func TestCommandRejectsMistakes(t *testing.T) {
	for line, want := range map[string]string{
		"--listen 0.0.0.0:80": "--listen must be a loopback address",
		"--endpoints nowhere": "is not of the form HOST:PORT",
		"--timeout 0s":        "--timeout must be positive",
	} {
		code, _, talk := testnode.Execute(t.Context(), "", strings.Fields(line), func(s *style.Streams) *cobra.Command {
			return Command(s, []string{testport.Address(t)})
		})
		require.Contains(t, talk, want)
		require.Equal(t, exit.Usage, code)
	}
}

// Goal: an error without a next step is sent, too. Method: one.
func TestErrorsAreSent(t *testing.T) {
	h := Handler(func(context.Context) (*cluster.Overview, error) { return nil, errors.New("no luck") }, nil)
	require.JSONEq(t, `{"error":"no luck"}`, get(h, "/state", nil).Body.String())
}
