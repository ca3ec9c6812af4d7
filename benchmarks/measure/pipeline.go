package measure

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
)

// Operations that clients send without waiting for each response.
const (
	pipelinedPut = "puts in pipelines of 16"
	pipelinedGet = "gets in pipelines of 16"
	pipelined    = 16
)

func (w workload) reads() bool { return w.operation == get || w.operation == pipelinedGet }

// atOnce is how many operations a client sends before it waits.
func (w workload) atOnce() int {
	if w.operation == pipelinedPut || w.operation == pipelinedGet {
		return pipelined
	}
	return 1
}

// putPipeline puts a part of values to each of some random keys.
func (w workload) putPipeline(ctx context.Context, c Client, values []byte) error {
	var pairs []Pair
	for value := range slices.Chunk(values, w.valueSize) {
		pairs = append(pairs, Pair{Key(w.from + rand.IntN(w.keys)), value})
	}
	return c.PutAll(ctx, pairs)
}

func (w workload) getPipeline(ctx context.Context, c Client) error {
	p, ok := c.(Pipeliner)
	if !ok {
		return errors.New("the client cannot send gets together")
	}
	keys := make([]string, w.atOnce())
	for i := range keys {
		keys[i] = Key(w.from + rand.IntN(w.keys))
	}
	values, err := p.GetAll(ctx, keys)
	if err != nil {
		return err
	}
	for i, value := range values {
		if len(value) != w.valueSize {
			return fmt.Errorf("key %s has a value of %d bytes instead of %d", keys[i], len(value), w.valueSize)
		}
	}
	return nil
}
