package serve

import (
	"bytes"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/build"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/config"
	"github.com/holdfastdb/holdfast/cmd/holdfast/internal/testnode"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/etcd"
	"github.com/holdfastdb/holdfast/kv/server"
)

// fields are values of server.Config, by field name.
type fields map[string]any

// flagRow is the test of one setting of `holdfast server`.
type flagRow struct {
	value string
	// with are other flags that the setting requires.
	with []string
	// changes are all fields that differ from the configuration without the setting.
	changes fields
	// effect checks what a comparison of fields cannot show.
	effect func(*testing.T, *resolved)
}

// resolved is the result of reading the settings. No node is started, so no address is used.
type resolved struct {
	options options
	config  server.Config
	log     bytes.Buffer
}

const ownAddress = "127.0.0.1:7001"

// baseFlags are the least that a node needs. A row's setting replaces the flag of the same name.
var baseFlags = map[string]string{"id": "1", "data": "data", "peers": "1=" + ownAddress + ",2=127.0.0.1:7002", "cache-size": "64MiB"}

var flagRows = map[string]flagRow{
	"id":     {value: "2", changes: fields{"Node": env.NodeID(2), "ListenAddress": "127.0.0.1:7002"}},
	"listen": {value: "127.0.0.1:7007", changes: fields{"ListenAddress": "127.0.0.1:7007"}},
	"advertise": {value: "127.0.0.1:7007", changes: fields{
		"Members": map[env.NodeID]string{1: "127.0.0.1:7007", 2: "127.0.0.1:7002"},
	}},
	"peers":          {value: "1=" + ownAddress, changes: fields{"Members": map[env.NodeID]string{1: ownAddress}}},
	"join":           {value: "127.0.0.1:7007", changes: fields{"Seeds": []string{"127.0.0.1:7007"}, "Join": true}},
	"rejoin":         {value: "true", changes: fields{"Rejoin": true}},
	"data":           {value: "elsewhere", changes: fields{"Dir": "elsewhere"}},
	"cluster":        {value: "other", changes: fields{"ClusterName": "other"}},
	"new":            {value: freshYes, changes: fields{"New": true}},
	"partitions":     {value: "7", changes: fields{"Partitions": 7, "SettingsGiven": true}},
	"replicas":       {value: "5", changes: fields{"Replicas": 5, "SettingsGiven": true}},
	"key-tags":       {value: "true", changes: fields{"KeyTags": true}},
	"zone":           {value: "rack-7", changes: fields{"Zone": "rack-7"}},
	"weight":         {value: "70", changes: fields{"Weight": uint32(70)}},
	"dead-after":     {value: "7s", changes: fields{"DeadAfter": 7 * time.Second}},
	"spread-leaders": {value: "true", changes: fields{"SpreadLeaders": true}},
	"metrics-addr":   {value: "127.0.0.1:7007", changes: fields{"MetricsAddress": "127.0.0.1:7007"}},
	"redis-listen":   {value: "127.0.0.1:7007", changes: fields{"RedisAddress": "127.0.0.1:7007"}},
	"etcd-listen": {value: "k8s=127.0.0.1:7007,127.0.0.1:7008", changes: fields{"Etcd": []server.Keyspace{
		{Name: "k8s", Address: "127.0.0.1:7007"}, {Name: "default", Address: "127.0.0.1:7008", Guessed: true},
	}}},
	"etcd-confirm": {value: "k8s=7007", with: []string{"--etcd-listen=k8s=127.0.0.1:7007"}, changes: fields{"Etcd": []server.Keyspace{
		{Name: "k8s", Address: "127.0.0.1:7007", Confirmed: true},
	}}},
	"etcd-client-cert-auth": {value: "k8s", with: []string{"--etcd-listen=k8s=127.0.0.1:7007", "--etcd-tls-dir=k8s=/pki"}, changes: fields{"Etcd": []server.Keyspace{
		{Name: "k8s", Address: "127.0.0.1:7007", TLSDir: "/pki", RequireCertificate: true},
	}}},
	"etcd-tls-dir": {value: "k8s=/pki", with: []string{"--etcd-listen=k8s=127.0.0.1:7007"}, changes: fields{"Etcd": []server.Keyspace{
		{Name: "k8s", Address: "127.0.0.1:7007", TLSDir: "/pki"},
	}}},
	"etcd-advertise": {value: "k8s=https://a:1", with: []string{"--etcd-listen=k8s=127.0.0.1:7007"}, changes: fields{"Etcd": []server.Keyspace{
		{Name: "k8s", Address: "127.0.0.1:7007", URL: "https://a:1"},
	}}},
	"etcd-progress-interval": {value: "7s", changes: fields{"EtcdProgressInterval": 7 * time.Second}},
	"tls-dir":                {value: "certs", changes: fields{"TLSDir": "certs"}},
	"tls-optional":           {value: "true", with: []string{"--tls-dir=certs"}, changes: fields{"TLSOptional": true}},
	"insecure":               {value: "true", changes: fields{"Insecure": true}},
	"cache-size":             {value: "7MiB", changes: fields{"CacheBytes": int64(7 << 20)}},
	"etcd-max-request-bytes": {value: "7MiB", changes: fields{"EtcdRequests": etcd.RequestLimits{Bytes: 7 << 20, TxnOps: 128}}},
	"etcd-max-txn-ops":       {value: "700", changes: fields{"EtcdRequests": etcd.RequestLimits{Bytes: 1536 << 10, TxnOps: 700}}},
	"disk-reserve":           {value: "70MiB", changes: fields{"DiskReserve": int64(70 << 20)}},
	"compact-size":           {value: "7MiB", changes: fields{"CompactBytes": 7 << 20}},
	"lease-reads":            {value: "true", changes: fields{"LeaseReads": true}},
	"max-clock-drift":        {value: "700", changes: fields{"MaxClockDrift": 700}},
	"heartbeat":              {value: "7ms", changes: fields{"HeartbeatInterval": 7 * time.Millisecond}},
	"election-timeout":       {value: "7s", changes: fields{"ElectionTimeout": 7 * time.Second}},
	"log-level": {value: "debug", effect: func(t *testing.T, r *resolved) {
		require.True(t, r.config.Logger.Enabled(t.Context(), slog.LevelDebug))
	}},
	"log-format": {value: "json", effect: func(t *testing.T, r *resolved) {
		r.config.Logger.Info("hello")
		require.Contains(t, r.log.String(), `"msg":"hello"`)
	}},
	"gc-percent": {value: "170", effect: func(t *testing.T, r *resolved) {
		percent, _ := collectorOfANode(t, func(o *options) { o.gcPercent = r.options.gcPercent })
		require.Equal(t, 170, percent)
	}},
	"memory-limit": {value: "300MiB", changes: fields{"MemoryBytes": memory{cache: 64 << 20, heap: 300 << 20}.total()}, effect: func(t *testing.T, r *resolved) {
		_, limit := collectorOfANode(t, func(o *options) { o.memory = r.options.memory })
		require.Equal(t, int64(300<<20), limit)
	}},
}

// withoutFlag are the fields of server.Config that no row's changes name, with the reason.
var withoutFlag = map[string]string{
	"Version": "it comes from the build", "Logger": "the effects of log-level and log-format check it",
	"Listen": forEmbedding, "Dial": forEmbedding, "FS": forEmbedding, "Load": forEmbedding, "Tuning": forEmbedding,
	"RedisTimeout": forEmbedding, "MaxFiles": forEmbedding,
}

const forEmbedding = "only programs that embed a node set it"

// A new flag or field fails this test until it has a row.
func TestEveryFlagAndFieldHasARow(t *testing.T) {
	require.ElementsMatch(t, config.Names(Command(streams(&bytes.Buffer{})).Flags()), slices.Collect(maps.Keys(flagRows)), "each flag needs a row in flagRows")
	changed := fields{}
	for name, row := range flagRows {
		require.True(t, len(row.changes) > 0 || row.effect != nil, "the row of --%s checks nothing", name)
		maps.Copy(changed, row.changes)
	}
	for f := range reflect.TypeFor[server.Config]().Fields() {
		if _, ok := changed[f.Name]; f.IsExported() {
			require.NotEqual(t, ok, withoutFlag[f.Name] != "", "Config.%s must be either in a row of flagRows or in withoutFlag", f.Name)
		}
	}
}

// Goal: each setting changes exactly its own fields of server.Config, in the same way from the
// command line, the environment and the file. Method: compare with the configuration without it.
func TestEverySettingReachesTheServer(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, row := range flagRows {
		for _, source := range []config.Source{config.FromFlag, config.FromEnv, config.FromFile} {
			t.Run(name+" from "+string(source), func(t *testing.T) {
				without, with := resolve(t, row.with, "", "", source), resolve(t, row.with, name, row.value, source)
				changes := fields{}
				for f, value := range reflect.ValueOf(with.config).Fields() {
					old := reflect.ValueOf(without.config).FieldByIndex(f.Index)
					if f.IsExported() && f.Name != "Logger" && !reflect.DeepEqual(old.Interface(), value.Interface()) {
						changes[f.Name] = value.Interface()
					}
				}
				if len(changes)+len(row.changes) > 0 {
					require.Equal(t, row.changes, changes)
				}
				require.Equal(t, build.Version(), with.config.Version)
				if row.effect != nil {
					row.effect(t, with)
				}
			})
		}
	}
}

// resolve reads the base flags, further flags, and one setting from a source, as the command does.
func resolve(t *testing.T, args []string, name, value string, source config.Source) *resolved {
	t.Helper()
	args = slices.Clone(args)
	for flag, value := range baseFlags {
		if flag != name {
			args = append(args, "--"+flag+"="+value)
		}
	}
	variables := map[string]string{}
	switch {
	case name == "":
	case source == config.FromFlag:
		args = append(args, "--"+name+"="+value)
	case source == config.FromEnv:
		variables[config.EnvName(name)] = value
	default:
		path := testnode.File(t, "holdfast.yaml", fmt.Sprintf("server:\n  %s: %q\n", name, value))
		args = append(args, "--"+config.FileFlag+"="+path)
	}
	r, flags := &resolved{}, pflag.NewFlagSet("server", pflag.ContinueOnError)
	r.options.addTo(flags)
	flags.String(config.FileFlag, "", "")
	require.NoError(t, flags.Parse(args))
	lookup := func(name string) (string, bool) { value, ok := variables[name]; return value, ok }
	_, err := config.Resolve("server", flags, lookup, config.Known{Commands: map[string][]string{"server": config.Names(flags)}})
	require.NoError(t, err)
	r.options.noteGiven(flags)
	r.config, err = r.options.serverConfig(streams(&r.log))
	require.NoError(t, err)
	if r.options.fresh != freshAuto { // Otherwise the peers would be asked.
		r.config.New, err = r.options.mayBeEmpty(t.Context(), &r.config)
		require.NoError(t, err)
	}
	return r
}

// collectorOfANode runs a node, and returns the settings that it gave the garbage collector.
func collectorOfANode(t *testing.T, change func(*options)) (percent int, limit int64) {
	t.Helper()
	oldPercent, oldLimit := debug.SetGCPercent(100), debug.SetMemoryLimit(-1)
	defer func() { percent, limit = debug.SetGCPercent(oldPercent), debug.SetMemoryLimit(oldLimit) }()
	o := oneNode(t)
	change(&o)
	require.NoError(t, startAndStop(t, o))
	return
}
