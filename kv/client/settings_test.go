package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/secure"
)

// settingTest has a client's configuration. Its Dialer reports each address and opens nothing.
type settingTest struct {
	*testing.T
	Config
	dialed chan string
}

// silentStream accepts all requests, and responds to none.
type silentStream struct{ ctx context.Context }

func (silentStream) Send(*kvpb.RequestBatch) error { return nil }
func (silentStream) CloseSend() error              { return nil }

func (s silentStream) Recv() (*kvpb.ResponseBatch, error) {
	<-s.ctx.Done()
	return nil, s.ctx.Err()
}

// settingRows has a test for each field of Config.
var settingRows = map[string]func(*settingTest){
	"Endpoints": func(t *settingTest) {
		t.Endpoints = []string{"127.0.0.1:1", "127.0.0.1:2"}
		c := t.dial()
		require.Equal(t, t.Endpoints, []string{c.Endpoint(0), c.Endpoint(1)})
		t.expectInCore("Addresses", t.Endpoints)
	},
	"MaxEndpoints":    copiedToCore("MaxEndpoints", 7),
	"EndpointIdle":    copiedToCore("EndpointIdle", 7*time.Minute),
	"AttemptTimeout":  copiedToCore("AttemptTimeout", 7*time.Second),
	"RetryBackoffMin": copiedToCore("RetryBackoffMin", 7*time.Millisecond),
	"RetryBackoffMax": copiedToCore("RetryBackoffMax", 7*time.Second),
	"MaxOutstanding":  copiedToCore("MaxOutstanding", 7),
	"MaxQueued":       copiedToCore("MaxQueued", 7),
	"SessionWindow":   copiedToCore("SessionWindow", 7),
	"KeepAlive":       copiedToCore("KeepAlive", 7*time.Second),
	"MaxKey":          copiedToCore("MaxKey", 7),
	"MaxValue":        copiedToCore("MaxValue", 7),
	"MaxBatch":        copiedToCore("MaxBatch", 7),
	"MaxItems":        copiedToCore("MaxItems", 7),
	"Seed":            copiedToCore("Seed", uint64(7)),
	"RequestTimeout": func(t *settingTest) {
		// Only the short timeout ends an operation, and only the long one is so far away.
		t.RequestTimeout = time.Millisecond
		_, err := t.dial().Get(context.Background(), []byte("k"))
		require.Error(t, err)
		t.RequestTimeout = 1000 * time.Hour
		ctx, cancel := t.dial().bounded(context.Background())
		defer cancel()
		deadline, _ := ctx.Deadline()
		require.Greater(t, time.Until(deadline), 900*time.Hour)
	},
	"MaxClockDrift": func(t *settingTest) {
		t.MaxClockDrift = 700
		spec, err := t.dial().leaseSpec(time.Minute)
		require.NoError(t, err)
		require.Equal(t, 700, spec.MaxClockDrift)
	},
	"Unsharded": func(t *settingTest) {
		t.expectInCore("Sharded", true)
		t.Unsharded = true
		t.expectInCore("Sharded", false)
	},
	"Partition": func(t *settingTest) {
		t.Partition = 7
		t.expectInCore("Partition", uint64(7))
		t.expectInCore("Sharded", false)
	},
	"Dialer": func(t *settingTest) {
		t.dial()
		require.Equal(t, t.Endpoints[0], <-t.dialed)
	},
	"Local": func(t *settingTest) {
		opened := make(chan struct{})
		t.Endpoints = []string{"127.0.0.1:1", "127.0.0.1:2"}
		t.Local = func(ctx context.Context) Stream {
			close(opened)
			return silentStream{ctx}
		}
		t.dial()
		<-opened
		require.Equal(t, t.Endpoints[1], <-t.dialed, "only the other endpoints are dialed")
	},
	"TLSDir": func(t *settingTest) {
		t.withCertificate()
		require.Equal(t, "alice", t.dial().secure.Credentials.Identity().Name)
	},
	"TokenFile": func(t *settingTest) {
		t.withCertificate()
		token := secure.NewToken("test")
		t.TokenFile = filepath.Join(t.TempDir(), "token")
		require.NoError(t, os.WriteFile(t.TokenFile, []byte(token), 0o600))
		require.Equal(t, token, t.dial().secure.Credentials.Token())
	},
}

// Goal: each setting arrives where it is used, and no new field is left without such a test.
// Method: create a client with a value other than the default, and look at its parts.
func TestEverySettingReachesItsComponent(t *testing.T) {
	var fields []string
	for f := range reflect.TypeFor[Config]().Fields() {
		fields = append(fields, f.Name)
	}
	require.ElementsMatch(t, fields, slices.Collect(maps.Keys(settingRows)), "each field needs a row in settingRows")
	for name, row := range settingRows {
		t.Run(name, func(t *testing.T) {
			s := &settingTest{T: t, dialed: make(chan string, 1)}
			s.Endpoints = []string{"127.0.0.1:1"}
			s.Dialer = func(_ context.Context, address string) (net.Conn, error) {
				select {
				case s.dialed <- address:
				default:
				}
				return nil, errors.New("there is no network")
			}
			row(s)
		})
	}
}

// copiedToCore is the row of a field that has the same name in core.Config.
func copiedToCore(name string, value any) func(*settingTest) {
	return func(t *settingTest) {
		reflect.ValueOf(&t.Config).Elem().FieldByName(name).Set(reflect.ValueOf(value))
		t.expectInCore(name, value)
	}
}

func (t *settingTest) dial() *Client {
	t.Helper()
	c, err := Dial(t.Context(), t.Config)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// expectInCore reads a field of the configuration that a new client's core really has.
func (t *settingTest) expectInCore(name string, want any) {
	t.Helper()
	c := t.dial()
	require.NoError(t, c.Close())
	if d, ok := want.(time.Duration); ok {
		want = int64(d) // An unexported field cannot call its String method.
	}
	require.Equal(t, fmt.Sprint(want), fmt.Sprint(reflect.ValueOf(c.core).Elem().FieldByName("cfg").FieldByName(name)), name)
}

func (t *settingTest) withCertificate() {
	ca, _, err := secure.NewCA("test", time.Now())
	require.NoError(t, err)
	certificate, key, err := ca.Issue(secure.Identity{Cluster: "test", Role: secure.User, Name: "alice"}, nil, time.Now())
	require.NoError(t, err)
	t.TLSDir = t.TempDir()
	for name, data := range map[string][]byte{secure.CAFile: ca.Certificate, secure.CertificateFile: certificate, secure.KeyFile: key} {
		require.NoError(t, os.WriteFile(filepath.Join(t.TLSDir, name), data, 0o600))
	}
}
