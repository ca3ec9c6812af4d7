package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/hashicorp/raft"
)

const (
	raftTimeout   = time.Second
	maxValueBytes = 1 << 10
)

var errMissing = errors.New("the key does not exist")

type service struct {
	raft  *raft.Raft
	state *state
	// barrier makes a read wait until all committed entries have been applied.
	barrier bool
}

func (s *service) routes() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /keys/{key}", respond(s.get))
	mux.Handle("PUT /keys/{key}", respond(s.change))
	mux.Handle("POST /keys/{key}", respond(s.change))
	mux.Handle("POST /transfer", respond(func(*http.Request) (any, error) { return "", s.raft.LeadershipTransfer().Error() }))
	return mux
}

func respond(handle func(*http.Request) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		switch result, err := handle(r); {
		case err == nil:
			fmt.Fprint(w, result)
		case errors.Is(err, errMissing):
			http.Error(w, err.Error(), http.StatusNotFound)
		case errors.Is(err, raft.ErrNotLeader):
			http.Error(w, err.Error(), http.StatusMisdirectedRequest)
		default:
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	}
}

func (s *service) get(r *http.Request) (any, error) {
	var confirmed raft.Future
	if s.barrier {
		confirmed = s.raft.Barrier(raftTimeout)
	} else {
		confirmed = s.raft.VerifyLeader()
	}
	if err := confirmed.Error(); err != nil {
		return nil, err
	}
	return s.state.get(r.PathValue("key"))
}

func (s *service) change(r *http.Request) (any, error) {
	value, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, maxValueBytes))
	if err != nil {
		return nil, err
	}
	c := command{Key: r.PathValue("key"), Value: string(value), Increment: r.Method == http.MethodPost}
	applied := s.raft.Apply(c.encode(), raftTimeout)
	if err := applied.Error(); err != nil {
		return nil, err
	}
	return applied.Response(), nil
}
