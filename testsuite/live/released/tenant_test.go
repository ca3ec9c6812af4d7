package released

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfastdb/holdfast/kv/etcd/etcdtest"
	"github.com/holdfastdb/holdfast/kv/etcdpb"
)

// tenant is the keyspace with the settings of feature level 9. Its limits are so low that a test
// can reach them.
const (
	tenant          = "tenant"
	tenantQuota     = 64 << 10
	tenantRetention = time.Second
)

// In a secure set, the keyspace has a user with a password who may write the keys with a prefix,
// and a user with a token who may read them.
const (
	tenantWriter   = "writer"
	tenantPassword = "recorded password"
	tenantViewer   = "viewer"
	tenantPrefix   = "app/"
	tenantKey      = tenantPrefix + "config"
)

// The files with the token of tenantViewer, and with the token that a login gave tenantWriter.
const (
	viewerTokenFile = "viewer.token"
	writerLoginFile = "writer.login"
)

// recordTenant gives the keyspace a key and its settings.
func recordTenant(ctx context.Context, t *testing.T, c *site) {
	c.run(ctx, t, "cluster", "upgrade", "--wait", "5m") // A slow start may have left the cluster at a lower level.
	c.keyspaces.open(ctx, t, tenant, c.operator).put(tenantKey, "recorded", 0)
	c.run(ctx, t, "keyspace", "set", tenant, "--quota", fmt.Sprint(tenantQuota>>10, "KiB"), "--history", tenantRetention.String())
	if c.operator == "" {
		return
	}
	access := func(args ...string) string {
		return c.run(ctx, t, append([]string{"access", "--keyspace", tenant}, args...)...).Stdout
	}
	password := filepath.Join(t.TempDir(), "password")
	require.NoError(t, os.WriteFile(password, []byte(tenantPassword), 0o600))
	access("user", tenantWriter, "--prefix", tenantPrefix, "--read", "--write")
	access("password", tenantWriter, "--file", password)
	access("user", tenantViewer, "--prefix", tenantPrefix, "--read")
	require.NoError(t, os.WriteFile(c.path(viewerTokenFile), []byte(access("token", tenantViewer)), 0o600))
	c.run(ctx, t, "keyspace", "set", tenant, "--auth", "users")

	writer, err := c.logIn(ctx, t, tenant, tenantWriter, tenantPassword)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(c.path(writerLoginFile), []byte(writer.Token), 0o600))
}

// requireTenant checks that the recorded settings are reported, and that they take effect.
func requireTenant(ctx context.Context, t *testing.T, c *site) {
	t.Helper()
	k := c.keyspaces.open(ctx, t, tenant, c.operator)
	require.Equal(t, []string{tenantKey + "=recorded 2-2"}, k.list(0))

	type settings struct {
		Name        string
		Quota       int64
		RetentionMs int64 `json:"retention_ms"`
	}
	var listed struct{ Keyspaces []settings }
	require.NoError(t, json.Unmarshal([]byte(c.run(ctx, t, "keyspace", "list", "-o", "json", "--timeout", "1m").Stdout), &listed))
	require.Contains(t, listed.Keyspaces, settings{tenant, tenantQuota, tenantRetention.Milliseconds()})

	if c.operator != "" {
		requireTenantUsers(ctx, t, c)
	}
	k.requireLimits()
}

// requireLimits checks that the keyspace compacts its history by itself, and stops at its quota.
func (k keyspace) requireLimits() {
	// This comes first, since a keyspace near its quota compacts without any retention time.
	overwritten := k.put("changing", "first", 0)
	k.put("changing", "second", 0)
	for k.call(etcdtest.Range, allKeysAt(overwritten), &etcdpb.RangeResponse{}) == nil {
		time.Sleep(50 * time.Millisecond)
	}
	k.requireCompacted(overwritten)

	// The last accepted put may exceed the quota, so only the one after it must fail.
	const parts = 4
	value := strings.Repeat("v", tenantQuota/parts)
	for i := range parts {
		k.put(fmt.Sprint("large/", i), value, 0)
	}
	err := k.call(etcdtest.Put, &etcdpb.PutRequest{Key: []byte("beyond")}, &etcdpb.PutResponse{})
	require.Equal(k.t, codes.ResourceExhausted, status.Code(err), err)
}

// logIn returns a client without a certificate that has logged in to a keyspace.
func (c *site) logIn(ctx context.Context, t *testing.T, name, user, secret string) (keyspace, error) {
	k := c.keyspaces.dial(ctx, t, name, trusting(t, c.operator))
	var resp etcdpb.AuthenticateResponse
	err := k.call(etcdtest.Authenticate, &etcdpb.AuthenticateRequest{Name: user, Password: secret}, &resp)
	k.Token = resp.Token
	return k, err
}

// requireTenantUsers checks the secrets and the grants of the keyspace's users.
func requireTenantUsers(ctx context.Context, t *testing.T, c *site) {
	t.Helper()
	writer, err := c.logIn(ctx, t, tenant, tenantWriter, tenantPassword)
	require.NoError(t, err)
	viewer, err := c.logIn(ctx, t, tenant, tenantViewer, c.secret(t, viewerTokenFile))
	require.NoError(t, err)

	_, err = c.logIn(ctx, t, tenant, tenantWriter, "another password")
	require.Equal(t, codes.InvalidArgument, status.Code(err), err)
	_, err = c.logIn(ctx, t, "k8s", tenantWriter, tenantPassword)
	require.Equal(t, codes.InvalidArgument, status.Code(err), err)

	put := func(k keyspace, key string) codes.Code {
		return status.Code(k.call(etcdtest.Put, &etcdpb.PutRequest{Key: []byte(key)}, &etcdpb.PutResponse{}))
	}
	require.Equal(t, codes.OK, put(writer, tenantPrefix+"new"))
	require.Equal(t, codes.PermissionDenied, put(writer, "elsewhere"))
	require.Equal(t, codes.PermissionDenied, put(viewer, tenantPrefix+"new"))
	var read etcdpb.RangeResponse
	require.NoError(t, viewer.call(etcdtest.Range, &etcdpb.RangeRequest{Key: []byte(tenantKey)}, &read))
	require.Len(t, read.Kvs, 1)

	// The list shows --auth users as an entry of the keyspace itself.
	type user struct{ Name, Role string }
	var listed struct{ Users []user }
	require.NoError(t, json.Unmarshal([]byte(c.run(ctx, t, "access", "list", "--keyspace", tenant, "-o", "json").Stdout), &listed))
	require.Contains(t, listed.Users, user{tenant, "keyspace"})
}

// requireLoginLasts checks the token of a login at the released program. Backups lack the key from
// which such tokens are derived, so this holds only for the data directories.
func requireLoginLasts(ctx context.Context, t *testing.T, c *site) {
	t.Helper()
	writer := c.keyspaces.dial(ctx, t, tenant, trusting(t, c.operator))
	writer.Token = c.secret(t, writerLoginFile)
	require.NoError(t, writer.call(etcdtest.Range, &etcdpb.RangeRequest{Key: []byte(tenantKey)}, &etcdpb.RangeResponse{}))
}

// secret returns the token in a file of the set.
func (c *site) secret(t *testing.T, file string) string {
	content, err := os.ReadFile(c.path(file))
	require.NoError(t, err)
	return strings.TrimSpace(string(content))
}
