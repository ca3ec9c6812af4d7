package serve

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/nodestatus"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/style"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/testport"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// SERVE-6: a node whose cluster has no majority yet is ready: it serves its port. The service
// manager hears what it waits for, and that it stops.
func TestAServiceIsReadyBeforeItsClusterHasAMajority(t *testing.T) {
	dir, err := os.MkdirTemp("", "notify") // t.TempDir may be too long for a socket
	require.NoError(t, err)
	defer os.RemoveAll(dir)
	socket := filepath.Join(dir, "s")
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		t.Skip("this system has no such sockets: ", err)
	}
	defer manager.Close()
	t.Setenv("NOTIFY_SOCKET", socket)

	o := sharded(t)
	o.peers = append(o.peers, "2="+testport.Address(t))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	log := &output.Buffer{}
	go func() { ended <- run(ctx, &style.Streams{Out: log, Err: log, LookupEnv: os.LookupEnv}, o) }()
	hears := func(want string) {
		t.Helper()
		buf := make([]byte, 4096)
		for {
			n, err := manager.Read(buf)
			require.NoError(t, err)
			if strings.Contains(string(buf[:n]), want) {
				return
			}
		}
	}
	hears("READY=1\nSTATUS=serving")
	_, err = nodestatus.QueryNode(t.Context(), o.listen)
	require.NoError(t, err)
	hears("STATUS=waiting for other nodes: a majority")
	cancel()
	hears("STOPPING=1")
	require.NoError(t, <-ended, log)
}

// The status line names the most important thing that a node waits for.
func TestWhatANodeIsDoing(t *testing.T) {
	led, other, none := &kvpb.GroupStatus{Replica: 1, LeaderNode: 1}, &kvpb.GroupStatus{Replica: 1, LeaderNode: 2}, &kvpb.GroupStatus{Replica: 1}
	for want, s := range map[string]*kvpb.NodeStatus{
		"stopped serving: disk":       {Failure: "disk", Sharded: true},
		"rejected by the cluster: no": {Refused: "refused: no", Sharded: true},
		"replace its replicas: why":   {Health: kvpb.Health_REJOINING, HealthReason: "why"},
		"waiting for other nodes":     {Sharded: true, Groups: []*kvpb.GroupStatus{none}},
		"waiting to be added":         {Groups: []*kvpb.GroupStatus{{}}},
		"a leader of 1 of its 3":      {Sharded: true, TableVersion: 1, Groups: []*kvpb.GroupStatus{led, other, none}},
		"3 replicas, leader of 2":     {Sharded: true, TableVersion: 1, Groups: []*kvpb.GroupStatus{led, led, other}},
		"1 replica, leader of 0":      {Groups: []*kvpb.GroupStatus{other}},
	} {
		s.Node = 1
		require.Contains(t, doing(s), want)
	}
}

// In systemd's journal each line of the log begins with its priority, whatever was added to the
// logger.
func TestLinesForTheJournalHaveTheirPriority(t *testing.T) {
	for _, format := range []string{"text", "json"} {
		out := &output.Buffer{}
		o := oneNode(t)
		o.logFormat, o.logLevel = format, "debug"
		cfg, err := o.serverConfig(&style.Streams{Err: out, Journal: true})
		require.NoError(t, err)
		log := cfg.Logger.With("node", 1).WithGroup("g")
		log.Debug("a\nb")
		log.Info("a")
		log.Warn("a")
		log.Error("a")
		require.Regexp(t, `^<7>[^<]+\n<6>[^<]+\n<4>[^<]+\n<3>[^<]+\n$`, out.String())
	}
}
