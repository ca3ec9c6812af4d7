package memberlist

import (
	"encoding/json"
	"log"
	"maps"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// rejoinEvery is the time between two attempts to reach all peers. The library forgets those that
// it has declared dead, so the two sides of a long partition would otherwise stay apart.
const rejoinEvery = 5 * time.Second

// Serve runs a node in the working directory. It only returns with an error.
func Serve(client, gossip string, peers []string) error {
	s, err := openSet("elements")
	if err != nil {
		return err
	}
	s.news = &memberlist.TransmitLimitedQueue{NumNodes: func() int { return len(peers) }, RetransmitMult: 3}
	config := memberlist.DefaultLANConfig()
	host, port, _ := net.SplitHostPort(gossip) // Atoi reports a wrong address.
	config.Name, config.BindAddr, config.Delegate = gossip, host, s
	if config.BindPort, err = strconv.Atoi(port); err != nil {
		return err
	}
	list, err := memberlist.Create(config)
	if err != nil {
		return err
	}
	go func() {
		for ; ; time.Sleep(rejoinEvery) {
			_, _ = list.Join(peers) // Some may be down.
		}
	}()

	mux := http.NewServeMux()
	mux.HandleFunc("PUT /sets/{key}/{value}", func(_ http.ResponseWriter, r *http.Request) {
		element := r.PathValue("key") + "/" + r.PathValue("value")
		s.add(element)
		s.news.QueueBroadcast(announcement(element))
	})
	mux.HandleFunc("GET /sets/{key}", func(w http.ResponseWriter, r *http.Request) {
		values := []string{}
		for _, element := range s.all() {
			if value, found := strings.CutPrefix(element, r.PathValue("key")+"/"); found {
				values = append(values, value)
			}
		}
		_ = json.NewEncoder(w).Encode(values) // The client may be gone.
	})
	return http.ListenAndServe(client, mux)
}

// set implements memberlist.Delegate. Its file has an element on each line.
type set struct {
	news     *memberlist.TransmitLimitedQueue
	mu       sync.Mutex
	file     *os.File
	elements map[string]bool
}

func openSet(name string) (*set, error) {
	file, err := os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(name)
	s := &set{file: file, elements: map[string]bool{}}
	for _, element := range strings.Fields(string(text)) {
		s.elements[element] = true
	}
	return s, err
}

func (s *set) add(elements ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, element := range elements {
		if s.elements[element] {
			continue
		}
		if _, err := s.file.WriteString(element + "\n"); err != nil {
			log.Fatal(err)
		}
		s.elements[element] = true
	}
}

func (s *set) all() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.elements))
}

func (s *set) NodeMeta(int) []byte      { return nil }
func (s *set) NotifyMsg(element []byte) { s.add(string(element)) }
func (s *set) GetBroadcasts(overhead, limit int) [][]byte {
	return s.news.GetBroadcasts(overhead, limit)
}

func (s *set) LocalState(bool) []byte { return []byte(strings.Join(s.all(), "\n")) }

func (s *set) MergeRemoteState(state []byte, _ bool) { s.add(strings.Fields(string(state))...) }

// announcement implements memberlist.UniqueBroadcast.
type announcement string

func (a announcement) Message() []byte                     { return []byte(a) }
func (announcement) Invalidates(memberlist.Broadcast) bool { return false }
func (announcement) Finished()                             {}
func (announcement) UniqueBroadcast()                      {}
