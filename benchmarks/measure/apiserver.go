package measure

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	cryptorand "crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/internal/sleep"
)

// apiServerApps are the workloads of the command apiserver.
var apiServerApps = []app{
	{"ready", "from the start of kube-apiserver until it has all objects, ms", startMillis, withAPIServer(restartAPIServer)},
	{"update", "updates through kube-apiserver", opsPerSecond, withAPIServer(updateConfigMaps)},
}

const (
	configMaps = "/api/v1/namespaces/default/configmaps"
	// This list has no result. It is rejected until the server has read all objects into its cache.
	cachedList = configMaps + "?resourceVersion=0&labelSelector=absent"
	// apiServerTimeout bounds a start.
	apiServerTimeout = 10 * time.Minute
)

// apiServer is a kube-apiserver that stores its objects in the cluster of a turn.
type apiServer struct {
	*appRun
	address, token string
	http           *http.Client
	process        *process
}

// withAPIServer starts the server and creates the objects, before the first workload.
func withAPIServer(run func(context.Context, *apiServer) (map[string]float64, error)) appFunc {
	return func(ctx context.Context, r *appRun) (map[string]float64, error) {
		if r.apiServer == nil {
			r.apiServer = &apiServer{appRun: r, token: cryptorand.Text()}
			if err := r.apiServer.prepare(ctx); err != nil {
				return nil, err
			}
		}
		return run(ctx, r.apiServer)
	}
}

func (s *apiServer) file(name string) string { return filepath.Join(s.dir, "apiserver-"+name) }

func (s *apiServer) prepare(ctx context.Context) (err error) {
	if s.address, err = s.ports.Address(); err != nil {
		return err
	}
	// The server has a self-signed certificate, and listens on loopback.
	s.http = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true}}
	if err := s.writeCredentials(); err != nil {
		return err
	}
	if err := s.start(ctx); err != nil {
		return err
	}
	err = distribute(ctx, []Client{nil}, fillers, s.options.Keys[0], func(ctx context.Context, i int, _ Client) error {
		return s.call(ctx, http.MethodPost, configMaps, s.configMap(i))
	})
	if err != nil {
		return err
	}
	return s.rest(ctx, longRest)
}

func (s *apiServer) writeCredentials() error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), cryptorand.Reader)
	if err != nil {
		return err
	}
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return err
	}
	return errors.Join(
		os.WriteFile(s.file("key"), pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), 0o600),
		os.WriteFile(s.file("tokens"), []byte(s.token+",admin,admin,system:masters\n"), 0o600),
	)
}

// start returns when the server is ready, and has all objects in its cache.
func (s *apiServer) start(ctx context.Context) (err error) {
	host, port, err := net.SplitHostPort(s.address)
	if err != nil {
		return err
	}
	s.process, err = startProcess([]string{
		s.options.APIServer, "--etcd-servers", "http://" + strings.Join(s.nodes[0].Clients, ",http://"),
		"--bind-address", host, "--advertise-address", host, "--secure-port", port, "--cert-dir", s.file("certificates"),
		"--endpoint-reconciler-type", "none", "--service-cluster-ip-range", "10.0.0.0/24",
		"--token-auth-file", s.file("tokens"), "--authorization-mode", "RBAC", "--service-account-issuer", "benchmarks",
		"--service-account-key-file", s.file("key"), "--service-account-signing-key-file", s.file("key"),
	}, s.file("log"))
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, apiServerTimeout)
	defer cancel()
	for _, path := range []string{"/readyz", "/api/v1/namespaces/default", cachedList} {
		if err := s.await(ctx, path); err != nil {
			return err
		}
	}
	return nil
}

// await requests a path until that succeeds.
func (s *apiServer) await(ctx context.Context, path string) error {
	for {
		err := s.call(ctx, http.MethodGet, path, "")
		if err == nil {
			return nil
		}
		if ended := s.process.check(); ended != nil {
			return ended
		}
		if !sleep.For(ctx, 100*time.Millisecond) {
			return err
		}
	}
}

// stop may be called on a nil server.
func (s *apiServer) stop() {
	if s != nil && s.process != nil {
		s.process.kill()
	}
}

func (s *apiServer) call(ctx context.Context, method, path, body string) error {
	req, err := http.NewRequestWithContext(ctx, method, "https://"+s.address+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+s.token)
	req.Header.Set("Content-Type", "application/json")
	resp, err := s.http.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s: %s: %.300s", method, path, resp.Status, text)
	}
	return err
}

func configMapName(i int) string { return fmt.Sprint("map-", i) }

// configMap returns an object with random data.
func (s *apiServer) configMap(i int) string {
	data := make([]byte, s.options.ValueSize)
	_, _ = newValues().Read(data)
	return fmt.Sprintf(`{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": %q}, "binaryData": {"a": %q}}`,
		configMapName(i), base64.StdEncoding.EncodeToString(data))
}

func restartAPIServer(ctx context.Context, s *apiServer) (map[string]float64, error) {
	s.stop()
	began := time.Now()
	err := s.start(ctx)
	return map[string]float64{startMillis: millis(time.Since(began))}, err
}

func updateConfigMaps(ctx context.Context, s *apiServer) (map[string]float64, error) {
	return s.repeat(ctx, s.options.Clients[0], func(ctx context.Context, _ int) error {
		i := rand.IntN(s.options.Keys[0])
		return s.call(ctx, http.MethodPut, configMaps+"/"+configMapName(i), s.configMap(i))
	})
}
