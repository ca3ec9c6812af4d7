package redis

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvop"
)

const (
	// maxCombined is the default of combiner.maxJobs.
	maxCombined = 256
	// maxCombinedTime is how long an attempt may have run before it takes no further job. It is
	// well below the time for which a transaction reserves its keys.
	maxCombinedTime = 20 * time.Millisecond
)

var errNoTurn = temporaryError("the command timed out while it waited for other commands on its key")

// combiner runs the jobs that wait for the same key in one transaction, one after the other
// (REDIS-11). Separate transactions on a hot key would conflict with each other, and would each
// need a round of replication. No job waits for others to arrive: a transaction takes the jobs that
// arrived during the previous one.
type combiner struct {
	// transact is Client.Txn.
	transact func(context.Context, func(*client.Tx) error) error
	// slack is how much earlier than its own deadline a job may be given up, because it shares a
	// transaction with an older job.
	slack time.Duration
	// maxJobs bounds the jobs in one transaction.
	maxJobs int

	// mu guards queues, their jobs, and the fields running and alone of those jobs.
	mu sync.Mutex
	// queues has an entry for each key whose jobs a goroutine is executing.
	queues map[string]*jobQueue
}

// jobQueue holds the unfinished jobs of one key, in the order of their arrival.
type jobQueue struct{ jobs []*job }

// job is work that needs a transaction, but not one of its own.
type job struct {
	// run reads and writes through the transaction. It may be called several times. If it fails
	// with a jobError, only this job fails.
	run func(*client.Tx) error
	// meter is charged for the values of the transactions in which this job is the first.
	meter *meter
	// err is the outcome. If it is nil, the last call of run has taken effect.
	err error

	deadline time.Time
	done     chan struct{}
	// running is set while the job is part of a transaction. alone is set once a transaction with
	// this job and others has failed.
	running, alone bool
}

// jobError is an error of a job for which the other jobs in its transaction are not to blame.
type jobError struct{ error }

func (e jobError) Unwrap() error { return e.error }

// do executes jobs in their order, by the deadline of ctx, and sets their err. Without a key they
// share no transaction with the jobs of other callers.
func (c *combiner) do(ctx context.Context, key []byte, jobs ...*job) {
	deadline, _ := ctx.Deadline()
	for _, j := range jobs {
		j.deadline, j.done, j.alone = deadline, make(chan struct{}), false
	}
	c.mu.Lock()
	q := c.queues[string(key)]
	if q == nil {
		q = &jobQueue{}
		if len(key) > 0 {
			c.queues[string(key)] = q
		}
		go c.serve(string(key), q)
	}
	q.jobs = append(q.jobs, jobs...)
	c.mu.Unlock()

	select {
	case <-jobs[len(jobs)-1].done:
	case <-ctx.Done():
		c.withdraw(q, jobs)
	}
	for _, j := range jobs {
		<-j.done
	}
}

// transactOn executes a single job that begins with reading keys. A job with few keys may share its
// transaction with others that have the same first key.
func (c *combiner) transactOn(ctx context.Context, keys [][]byte, m *meter, run func(*client.Tx) error) error {
	var key []byte
	if 0 < len(keys) && len(keys) <= maxPrefetched {
		key = queueOf(keys[0], m.call.readOnly)
	}
	j := &job{run: run, meter: m}
	c.do(ctx, key, j)
	return j.outcome(m.call.readOnly)
}

// outcome returns the error of the job. A job that only reads has no effect, whatever has become of
// its transaction.
func (j *job) outcome(readOnly bool) error {
	if readOnly && errors.Is(j.err, client.ErrOutcomeUnknown) {
		return temporaryError("the outcome of other commands on the key is not known")
	}
	return j.err
}

// withdraw fails those of the jobs that are still waiting.
func (c *combiner) withdraw(q *jobQueue, jobs []*job) {
	c.mu.Lock()
	defer c.mu.Unlock()
	q.finish(errNoTurn, func(j *job) bool { return !j.running && slices.Contains(jobs, j) })
}

// finish ends the selected jobs with an outcome.
func (q *jobQueue) finish(err error, selected func(*job) bool) {
	q.jobs = slices.DeleteFunc(q.jobs, func(j *job) bool {
		if !selected(j) {
			return false
		}
		j.err = err
		close(j.done)
		return true
	})
}

// serve executes the jobs of a queue until it is empty.
func (c *combiner) serve(key string, q *jobQueue) {
	for first := c.next(key, q); first != nil; first = c.next(key, q) {
		c.execute(q, first)
	}
}

// next returns the job that begins the next transaction. If there is none, it removes the queue.
func (c *combiner) next(key string, q *jobQueue) *job {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	q.finish(errNoTurn, func(j *job) bool { return !j.deadline.After(now) })
	if len(q.jobs) == 0 {
		delete(c.queues, key)
		return nil
	}
	q.jobs[0].running = true
	return q.jobs[0]
}

// take returns the jobs that an attempt may run. They are taken before the attempt reads anything:
// an attempt that writes nothing takes effect when it reads, which must be after its jobs arrived.
func (c *combiner) take(q *jobQueue) []*job {
	c.mu.Lock()
	defer c.mu.Unlock()
	first, n := q.jobs[0], 1
	for ; n < min(len(q.jobs), c.maxJobs) && !first.alone; n++ {
		j := q.jobs[n]
		if later := j.deadline.Sub(first.deadline); j.alone || later.Abs() > c.slack {
			break
		}
		j.running = true
	}
	return slices.Clone(q.jobs[:n])
}

// execute runs one transaction, with the first job of the queue and as many others as fit.
func (c *combiner) execute(q *jobQueue, first *job) {
	ctx, cancel := context.WithDeadline(context.Background(), first.deadline)
	defer cancel()
	first.meter.err = nil
	ran := []*job{first}
	err := c.transact(first.meter.limitTxn(ctx), func(tx *client.Tx) error {
		jobs, began := c.take(q), time.Now()
		for i, j := range jobs {
			if i > 0 && (isHalfFull(tx.Usage()) || time.Since(began) > maxCombinedTime) {
				break
			}
			ran = jobs[:i+1]
			if err := j.run(tx); err != nil {
				return err
			}
			if err := first.meter.raise(&first.meter.values, createdCopies*tx.Usage().Bytes); err != nil {
				return err
			}
		}
		return nil
	})
	c.conclude(q, ran, first.meter.explain(err))
}

// isHalfFull reports whether another job would risk exceeding the limits that a transaction has at
// every feature level.
func isHalfFull(u client.TxUsage) bool { return u.Keys >= kvop.PortableOps/2 || u.Bytes >= maxValue }

// conclude ends the jobs that the last attempt of a transaction ran, or leaves them in the queue if
// the transaction had no effect and they may succeed in another one.
func (c *combiner) conclude(q *jobQueue, ran []*job, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, j := range q.jobs {
		j.running = false
	}
	if own, ok := errors.AsType[jobError](err); ok {
		err, ran = own.error, ran[len(ran)-1:]
	}
	if err == nil || len(ran) == 1 || errors.Is(err, client.ErrOutcomeUnknown) {
		q.finish(err, func(j *job) bool { return slices.Contains(ran, j) })
		return
	}
	for _, j := range ran {
		j.alone = true
	}
}
