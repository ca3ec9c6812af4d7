package maelstrom

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/attack/driver"
	"github.com/holdfastdb/holdfast/attack/workload"
	"github.com/holdfastdb/holdfast/checker/history"
	"github.com/holdfastdb/holdfast/internal/sleep"
)

// The operations of the workload kafka.
const (
	kindSend   driver.Kind = "send"
	kindPoll   driver.Kind = "poll"
	kindCommit driver.Kind = "commit_offsets"
	kindList   driver.Kind = "list_committed_offsets"
)

// finalPause is the time between two final polls that bring nothing new.
const finalPause = 100 * time.Millisecond

// offsets has an offset for each of some keys.
type offsets map[string]int64

// record is a message in a log. The message is canonical JSON.
type record struct {
	Offset int64
	Msg    string
}

// MarshalJSON returns the record as it is in a reply.
func (r record) MarshalJSON() ([]byte, error) {
	return fmt.Appendf(nil, "[%d,%s]", r.Offset, r.Msg), nil
}

// polled has the records that a poll returned for each key.
type polled map[string][]record

// The requests of the workload. The result of a send is its offset, the result of a poll is a
// polled, and the result of listing committed offsets is an offsets.
type (
	sendRequest struct {
		Key string
		Msg int
	}
	pollRequest   offsets
	commitRequest offsets
	listRequest   []string
)

func (r sendRequest) fields() fields   { return fields{"key": r.Key, "msg": r.Msg} }
func (r pollRequest) fields() fields   { return fields{"offsets": r} }
func (r commitRequest) fields() fields { return fields{"offsets": r} }
func (r listRequest) fields() fields   { return fields{"keys": r} }

func (sendRequest) parse(reply body) (any, error) {
	var offset int64
	err := reply.decode("offset", &offset)
	if err == nil && offset < 0 {
		err = errors.New(`has a negative "offset", which no poll would ask for`)
	}
	return offset, err
}

func (r pollRequest) parse(reply body) (any, error) {
	var msgs map[string][][]json.RawMessage
	if err := reply.decodeCollection("msgs", &msgs); err != nil {
		return nil, err
	}
	result := polled{}
	for key := range r {
		for _, pair := range msgs[key] {
			var offset int64
			if len(pair) != 2 || json.Unmarshal(pair[0], &offset) != nil || offset == math.MaxInt64 {
				return nil, errors.New(`has an element in "msgs" that is not a pair of an offset and a message`)
			}
			result[key] = append(result[key], record{offset, canonical(pair[1])})
		}
	}
	return result, nil
}

func (commitRequest) parse(body) (any, error) { return nil, nil }

func (r listRequest) parse(reply body) (any, error) {
	result := offsets{}
	err := reply.decodeCollection("offsets", &result)
	maps.DeleteFunc(result, func(key string, _ int64) bool { return !slices.Contains(r, key) })
	return result, err
}

// kafka is the workload for a set of append-only logs. Each client is a producer and a consumer. As
// a consumer, it subscribes to the keys in use, starting at their committed offsets, and commits
// what it polls.
type kafka struct {
	// sendsPerKey is the number of messages after which a key is replaced with a new one.
	sendsPerKey int
	// settle is how long the final polls wait for acknowledged messages.
	settle time.Duration

	mu sync.Mutex
	// active are the keys in use, and sent counts the sends to each key so far.
	active, sent []int
	messages     int
	// highest has the highest acknowledged offset of each key.
	highest offsets
	// positions has the next offsets that each client polls.
	positions map[int]offsets
	// drained is set once a client has finished its final polls.
	drained bool
}

func newKafka(keys, sendsPerKey int, settle time.Duration) *kafka {
	k := &kafka{sendsPerKey: sendsPerKey, settle: settle, sent: make([]int, keys), highest: offsets{}, positions: map[int]offsets{}}
	for key := range keys {
		k.active = append(k.active, key)
	}
	return k
}

func (*kafka) Name() string     { return "kafka" }
func (*kafka) Probe() driver.Op { return driver.Op{Kind: initOnly} }
func (*kafka) Kinds() []driver.Kind {
	return []driver.Kind{kindSend, kindPoll, kindCommit, kindList}
}

func (k *kafka) Step(ctx context.Context, s workload.Session) {
	k.mu.Lock()
	position := k.positions[s.Client()]
	k.mu.Unlock()
	switch choice := s.Rand().IntN(10); {
	case choice < 5:
		k.send(ctx, s)
	case choice == 5 || position == nil:
		k.subscribe(ctx, s)
	default:
		if last, err := poll(ctx, s, position); err == nil && len(last) > 0 {
			s.Do(ctx, driver.Op{Kind: kindCommit, Custom: commitRequest(last)})
		}
	}
}

func (k *kafka) send(ctx context.Context, s workload.Session) {
	k.mu.Lock()
	slot := s.Rand().IntN(len(k.active))
	key := k.active[slot]
	k.messages++
	r := sendRequest{Key: strconv.Itoa(key), Msg: k.messages}
	k.sent[key]++
	if k.sent[key] == k.sendsPerKey {
		k.active[slot], k.sent = len(k.sent), append(k.sent, 0)
	}
	k.mu.Unlock()
	if e := s.Do(ctx, driver.Op{Kind: kindSend, Key: r.Key, Custom: r}); e.Outcome == history.OK {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.highest[r.Key] = max(k.highest[r.Key], e.Result.Custom.(int64))
	}
}

func (k *kafka) subscribe(ctx context.Context, s workload.Session) {
	var keys listRequest
	k.mu.Lock()
	for _, key := range k.active {
		keys = append(keys, strconv.Itoa(key))
	}
	k.mu.Unlock()
	e := s.Do(ctx, driver.Op{Kind: kindList, Custom: keys})
	if e.Outcome != history.OK {
		return
	}
	position := offsets{}
	for _, key := range keys {
		position[key] = max(0, e.Result.Custom.(offsets)[key])
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.positions[s.Client()] = position
}

// poll polls from a position and advances it. It returns the last offset of each key that advanced.
func poll(ctx context.Context, s workload.Session, position offsets) (offsets, error) {
	e := s.Do(ctx, driver.Op{Kind: kindPoll, Custom: pollRequest(maps.Clone(position))})
	if e.Outcome != history.OK {
		return nil, fmt.Errorf("poll: %s", e.Error)
	}
	last := offsets{}
	for key, records := range e.Result.Custom.(polled) {
		for _, r := range records {
			if r.Offset >= position[key] {
				last[key], position[key] = r.Offset, r.Offset+1
			}
		}
	}
	return last, nil
}

// Final polls each log from its start to its highest acknowledged offset. It gives up on the logs
// that have not advanced for the settle time, and leaves them to the check.
func (k *kafka) Final(ctx context.Context, s workload.Session) error {
	position := offsets{}
	for key := range k.highest {
		position[key] = 0
	}
	for advanced := time.Now(); len(position) > 0; {
		asked := time.Now()
		last, err := poll(ctx, s, position)
		maps.DeleteFunc(position, func(key string, next int64) bool { return next > k.highest[key] })
		if len(last) > 0 {
			advanced = time.Now()
			continue
		}
		if err == nil && asked.Sub(advanced) >= k.settle {
			break
		}
		if !sleep.For(ctx, finalPause) {
			return errors.Join(err, ctx.Err())
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.drained = true
	return nil
}

func (k *kafka) Check(_ context.Context, run *workload.Run) *workload.Checked {
	f := checkKafka(run, k.drained)
	return f.Checked(fmt.Sprintf("Checked %d logs: each offset has one message, offsets ascend, and no acknowledged message is skipped or lost.", len(k.highest)))
}
