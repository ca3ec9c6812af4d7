package register

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
)

// version is a value with its place in the order of the writes. Writer tells concurrent ones apart.
type version struct {
	Number, Writer uint64
	Value          string
}

func compare(a, b version) int {
	return cmp.Or(cmp.Compare(a.Number, b.Number), cmp.Compare(a.Writer, b.Writer))
}

type node struct {
	dir   string
	peers []string
	// mu guards the files.
	mu sync.Mutex
}

// Serve runs a node with its data in dir. peers has the addresses of all nodes, including this one.
func Serve(dir, address string, peers []string) error {
	n := &node{dir: dir, peers: peers}
	mux := http.NewServeMux()
	mux.Handle("GET /keys/{key}", handler(n.read))
	mux.Handle("PUT /keys/{key}", handler(n.write))
	mux.Handle("POST /replica/{key}", handler(n.accept))
	return http.ListenAndServe(address, mux)
}

// handler answers a request for a key. An empty response means that the key has no value.
type handler func(ctx context.Context, key string, body []byte) (response []byte, err error)

func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err == nil {
		body, err = h(r.Context(), r.PathValue("key"), body)
	}
	switch {
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	case len(body) == 0:
		http.NotFound(w, r)
	default:
		_, _ = w.Write(body) // The client may be gone.
	}
}

func (n *node) read(ctx context.Context, key string, _ []byte) ([]byte, error) {
	newest, err := n.offer(ctx, key, version{})
	if err != nil {
		return nil, err
	}
	// The value may be on a single node so far. A later read must find it too.
	_, err = n.offer(ctx, key, newest)
	return []byte(newest.Value), err
}

func (n *node) write(ctx context.Context, key string, value []byte) ([]byte, error) {
	newest, err := n.offer(ctx, key, version{})
	if err != nil {
		return nil, err
	}
	_, err = n.offer(ctx, key, version{newest.Number + 1, rand.Uint64(), string(value)})
	return value, err
}

// offer sends a version to all nodes, and returns the newest one that a majority of them has.
func (n *node) offer(ctx context.Context, key string, v version) (version, error) {
	answers := make(chan version, len(n.peers))
	for _, peer := range n.peers {
		go func() {
			if answer, err := call(ctx, "http://"+peer+"/replica/"+key, v); err == nil {
				answers <- answer
			}
		}()
	}
	var majority []version
	for len(majority) <= len(n.peers)/2 {
		select {
		case answer := <-answers:
			majority = append(majority, answer)
		case <-ctx.Done():
			return version{}, ctx.Err()
		}
	}
	return slices.MaxFunc(majority, compare), nil
}

func call(ctx context.Context, url string, v version) (answer version, err error) {
	body, err := json.Marshal(v)
	if err != nil {
		return answer, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return answer, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return answer, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return answer, errors.New(response.Status)
	}
	return answer, json.NewDecoder(response.Body).Decode(&answer)
}

// accept stores a version if it is newer than the node's own, and returns the newer of the two. It
// never syncs, so the store survives kills, but not the loss of power.
func (n *node) accept(_ context.Context, key string, body []byte) ([]byte, error) {
	var offered, own version
	if err := json.Unmarshal(body, &offered); err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	file := filepath.Join(n.dir, fmt.Sprintf("%x", key))
	stored, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(stored, &own)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if compare(offered, own) <= 0 {
		return json.Marshal(own)
	}
	if err := os.WriteFile(file+".new", body, 0o644); err != nil {
		return nil, err
	}
	return body, os.Rename(file+".new", file)
}
