package server

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/datadir"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// portCluster is a cluster whose nodes each advertise one keyspace at port 2379.
type portCluster struct {
	*cluster
	settings map[env.NodeID]*Keyspace
}

// startPortCluster starts a node for each name. An empty name stands for no keyspace. tune may be
// nil.
func startPortCluster(t *testing.T, tune func(*Config), names ...string) portCluster {
	c := portCluster{newCluster(t, len(names)), map[env.NodeID]*Keyspace{}}
	c.tune = func(cfg *Config) {
		cfg.Partitions = 4
		if tune != nil {
			tune(cfg)
		}
		if k := c.settings[cfg.Node]; k.Name != "" {
			cfg.Etcd = []Keyspace{*k}
		}
	}
	for i, name := range names {
		id := env.NodeID(i + 1)
		l := c.reservePort()
		c.reserved[l.Addr().String()] = l
		c.settings[id] = &Keyspace{Name: name, Address: l.Addr().String(), URL: fmt.Sprintf("http://node%d:2379", id)}
		c.start(id, true)
	}
	c.awaitLevel()
	return c
}

// restartAs restarts a node with another name for its keyspace.
func (c portCluster) restartAs(id env.NodeID, name string) {
	c.stop(id)
	c.settings[id].Name = name
	c.start(id, false)
}

// write makes one attempt to write through the port of a node.
func (c portCluster) write(id env.NodeID) error {
	client := must(etcdtest.Dial(c.settings[id].Address, c.env.dial))
	defer client.Close()
	return client.Call(c.t.Context(), etcdtest.Put, putRequest("leader", ""), &etcdpb.PutResponse{})
}

// GATE-5.
func TestPortKeepsItsKeyspaceUnlessConfirmed(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startPortCluster(t, nil, "pg", "pg", "pg")
		require.NoError(t, c.write(3), "the first call waits for the verification")
		c.restartAs(3, "")
		for range 2 {
			c.restartAs(3, "gp")
			requireStatus(t, c.write(3), codes.Unavailable, `has served keyspace "pg", and would now serve "gp"`)
		}
		time.Sleep(5 * time.Second)
		require.Contains(t, c.servers[3].probes.unready(), "--etcd-confirm gp="+etcd.BindingOf("", c.settings[3].Address).Port)
		c.put(3, "other APIs", "still work")
		c.stop(3)

		for _, c.settings[3].Confirmed = range []bool{true, false} {
			c.start(3, false)
			require.NoError(t, c.write(3))
			require.True(t, c.status(3).EtcdPorts[0].Confirmed)
			c.stop(3)
		}

		// An older version has left no record. Its announcement counts, although node 3 now differs.
		require.NoError(t, c.write(1))
		c.start(3, false)
		record := c.config(1, false).Dir + "/" + datadir.KeyspacesFile
		require.NoError(t, os.Remove(record))
		c.restartAs(1, "typo")
		requireStatus(t, c.write(1), codes.Unavailable, `where node 1 has served keyspace "pg"`)
		c.restartAs(1, "pg")
		require.NoError(t, c.write(1))
		require.FileExists(t, record)
	})
}

// GATE-5.
func TestNewPortMustAgreeWithOtherNodes(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startPortCluster(t, nil, "pg", "", "")
		require.NoError(t, c.write(1))
		c.restartAs(3, "gp")
		requireStatus(t, c.write(3), codes.Unavailable, `where node 1 has served keyspace "pg"`)
		require.Contains(t, c.status(3).EtcdPorts[0].Refusal, "--etcd-confirm")

		// The mistake has left nothing behind that would have to be confirmed.
		for _, id := range []env.NodeID{2, 3} {
			c.restartAs(id, "pg")
			require.NoError(t, c.write(id))
		}
	})
}

// Goal: clients that follow the member list are not sent to another keyspace.
func TestReassignedPortLeavesItsOldMemberList(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startPortCluster(t, nil, "pg", "pg", "pg")
		members := func() []*etcdpb.Member {
			time.Sleep(5 * time.Second) // for the announcements
			list := &etcdpb.MemberListResponse{}
			require.NoError(t, c.etcdClient(1, "pg", nil).Call(t.Context(), etcdtest.MemberList, &etcdpb.Empty{}, list))
			return list.Members
		}
		require.Len(t, members(), 3)
		c.settings[3].Confirmed = true
		c.restartAs(3, "other")
		require.Len(t, members(), 2)
		c.restartAs(3, "pg")
		require.Len(t, members(), 3)
	})
}

// claimTogether holds back the first announcement of each node until all have made one, so that
// none has seen a rival before.
func claimTogether(nodes int) func(*Config) {
	var arrived atomic.Int64
	all := make(chan struct{})
	return func(cfg *Config) {
		arrive := sync.OnceFunc(func() {
			if arrived.Add(1) == int64(nodes) {
				close(all)
			}
		})
		cfg.Tuning.OwnClient = func(own *client.Config) {
			open := own.Dialer
			own.Local = nil
			own.Dialer = func(ctx context.Context, address string) (net.Conn, error) {
				conn, err := open(ctx, address)
				if err != nil {
					return nil, err
				}
				return claimConn{conn, arrive, all}, nil
			}
		}
	}
}

type claimConn struct {
	net.Conn
	arrive func()
	all    <-chan struct{}
}

func (c claimConn) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte("http://node")) {
		c.arrive()
		<-c.all
	}
	return c.Conn.Write(b)
}

// GATE-5. Method: the nodes of a new cluster verify their ports at the same time.
func TestNodesThatStartTogetherServeOneKeyspace(t *testing.T) {
	for _, names := range [][]string{{"gp", "pg", "pg"}, {"pg", "pg", "gp", "gp"}} {
		runInVirtualTime(t, strings.Join(names, " "), func(t *testing.T) {
			c := startPortCluster(t, claimTogether(len(names)), names...)
			served := map[string]bool{}
			tryAll := func() bool {
				time.Sleep(time.Second)
				for id, k := range c.settings {
					if c.write(id) == nil {
						served[k.Name] = true
					}
				}
				return len(served) > 0
			}
			c.await("a port is served", tryAll)
			time.Sleep(5 * time.Second) // The others verify their ports again.
			tryAll()
			require.Len(t, served, 1)
		})
	}
}

// Goal: NAME=A,B does not open an empty keyspace at B, but keeps working for those who meant that.
func TestAddressWithoutNameNeedsAUsedKeyspace(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startPortCluster(t, nil, "", "", "")
		c.settings[1].Guessed = true
		c.restartAs(1, "default")
		requireStatus(t, c.write(1), codes.Unavailable, "put NAME= before each address")
		c.restartAs(2, "default")
		require.NoError(t, c.write(2))
		c.await("the port is served", func() bool { return c.write(1) == nil })
	})
}

// parseServed parses settings of the form NAME=ADDRESS or NAME=ADDRESS=ADVERTISED.
func parseServed(settings string) (all []datadir.Served) {
	for setting := range strings.FieldsSeq(settings) {
		parts := strings.Split(setting, "=")
		all = append(all, datadir.Served{Keyspace: parts[0], Address: parts[1], URL: "http://" + parts[len(parts)-1]})
	}
	return all
}

// GATE-5.
func TestRecordKeepsRemovedAddresses(t *testing.T) {
	// Commas separate the settings of consecutive runs.
	for name, x := range map[string]struct{ runs, record string }{
		"removed keyspace":  {"a=h:1 b=g:1, a=h:1", "a=h:1 b=g:1"},
		"removed address":   {"a=h:1 a=f:1 b=g:1, a=h:1 b=g:1", "a=h:1 a=f:1 b=g:1"},
		"removed and moved": {"a=h:1 b=g:1, a=f:1", "a=f:1 b=g:1"},
		"new hosts":         {"a=h:1 b=g:1, a=f:1 b=e:1, a=d:1 b=c:1", "a=d:1 b=c:1"},
		"new name":          {"a=h:1 b=g:1, c=h:1", "c=h:1 b=g:1"},
		"new host and name": {"a=h:1, b=g:1", "b=g:1"},
		"all hosts":         {"a=h:1 b=g:1 b=g:2, a=:1", "a=:1 b=g:2"},
		"URL taken over":    {"a=h:1=n:8 b=g:1=n:9, a=h:1=n:9", "a=h:1=n:9"},
	} {
		p := &etcdPorts{}
		for settings := range strings.SplitSeq(x.runs, ",") {
			p.current = parseServed(settings)
			for _, s := range p.current {
				p.record(s)
			}
		}
		require.ElementsMatch(t, parseServed(x.record), p.recorded, name)
	}
}

func TestSettingsAreComparedWithTheRecord(t *testing.T) {
	// The first setting of now is judged.
	for name, x := range map[string]struct{ before, now, problem string }{
		"new host":                {"a=h:1", "a=g:1", ""},
		"new port":                {"a=h:1", "b=h:2", ""},
		"new host and name":       {"a=h:1", "b=:1", `served keyspace "a"`},
		"swapped ports":           {"a=h:1 b=h:2", "a=h:2 b=h:1", `served keyspace "b"`},
		"one port of two hosts":   {"a=h:1 b=g:1", "b=g:1 a=h:1", ""},
		"swapped hosts":           {"a=h:1 b=g:1", "b=h:1 a=g:1", `served keyspace "a"`},
		"all hosts after two":     {"a=h:1 b=g:1", "a=0.0.0.0:1=h:1", `served keyspace "b"`},
		"all hosts after one":     {"a=h:1 b=g:2", "a=:1=h:1", ""},
		"all hosts as before":     {"a=:1=h:1 b=g:1", "a=:1=h:1 b=g:1", ""},
		"second keyspace at port": {"a=h:1", "b=g:1 a=h:1", "g:1 is new, but its port number"},
		"swapped URLs":            {"a=h:1=n:8 b=h:2=n:9", "a=h:1=n:9 b=h:2=n:8", `served keyspace "b"`},
		"URL of another keyspace": {"", "a=h:1=n:2 b=h:2", `that port serves keyspace "b"`},
		"confirmed mapping":       {"a=h:1=n:2", "a=h:1=n:2 b=h:2=n:3", ""},
	} {
		p := &etcdPorts{recorded: parseServed(x.before), current: parseServed(x.now)}
		problem := p.problem(p.current[0])
		require.Contains(t, problem, x.problem, name)
		require.Equal(t, x.problem == "", problem == "", name)
	}
}

// GATE-6.
func TestKeyspaceCannotTakeAllConnections(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c, _ := storeCluster(t, 1, func(cfg *Config) {
			withKeyspaces(cfg)
			cfg.MaxFiles = 256
		})
		all := c.servers[1].cfg.files().etcd
		leak := func(name string) (watches int) {
			client := c.etcdClient(1, name, nil)
			client.JSON = true // Each watch takes a connection.
			for ; watches < all; watches++ {
				if _, err := etcdWatch(t, client, &etcdpb.WatchCreateRequest{Key: []byte("k")})(); err != nil {
					break
				}
			}
			return watches
		}
		first := leak("a")
		for range all { // Connections that make no call take the remaining slots.
			silent := must(c.env.dial(t.Context(), c.servers[1].EtcdAddr("a")))
			defer silent.Close()
		}
		second := leak("b")
		require.Greater(t, first, all/2, "a keyspace can borrow")
		require.Greater(t, second, all/8)
		require.Less(t, first+second, all)
	})
}

// Goal: while a cluster is being made secure, each client gets URLs that it can use.
func TestMemberListHasTheSchemeOfItsClient(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		k := newKeyring(t)
		c := etcdCluster(t, 3)
		requireScheme := func(scheme string, open func(context.Context, string) (net.Conn, error)) {
			time.Sleep(5 * time.Second) // for the announcements
			for id := range c.servers {
				list := &etcdpb.MemberListResponse{}
				require.NoError(t, c.etcdClient(id, "a", open).Call(t.Context(), etcdtest.MemberList, &etcdpb.Empty{}, list))
				require.Len(t, list.Members, 3)
				for _, m := range list.Members {
					require.Equal(t, []string{scheme + c.servers[env.NodeID(m.ID)].EtcdAddr("a")}, m.ClientURLs)
				}
			}
		}
		restart := func(id env.NodeID, optional bool) {
			c.stop(id)
			cfg := c.config(id, false)
			k.certify(&cfg)
			cfg.TLSOptional = optional
			c.startWith(cfg)
		}
		for _, id := range sortedIDs(c.members) {
			restart(id, true)
			requireScheme("http://", nil)
		}
		restart(1, false)
		requireScheme("https://", k.opener(secure.Operator, "o"))
	})
}
