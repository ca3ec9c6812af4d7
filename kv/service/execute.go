package service

import (
	"context"
	"errors"
	"time"

	"github.com/holdfastdb/holdfast/kv/auth"
	"github.com/holdfastdb/holdfast/kv/client"
	"github.com/holdfastdb/holdfast/kv/kvop"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// maxDeadlineMargin bounds how long before its deadline a call ends.
const maxDeadlineMargin = 500 * time.Millisecond

// Origin says who makes a call, and through which front end.
type Origin struct {
	Caller    Caller
	Admission *Admission
	Conn      Conn
	// Returned, if set, is called when a call is ended with ErrCutOff that began while the node was
	// already cut off. Such a client has not moved to another node by itself.
	Returned func()
}

// Requester returns who makes the call, for the log.
func (o *Origin) Requester() Requester { return Requester{Address: o.Conn.Address(), Caller: o.Caller} }

// Call describes a call that is executed with the node's own client.
type Call struct {
	Request
	// Permissions checks what the call requires. A call with a Wait ends as soon as the check fails.
	Permissions func(*auth.Permit) error
	// Coordinates is set for calls on leases and locks.
	Coordinates bool
	// Stale is set if the call only reads this node's replicas, however old they are. It then also
	// works while the node is cut off, and cannot confirm its list of users.
	Stale bool
}

// Execution is a call that has been authorized and admitted.
type Execution struct {
	// Client has the permissions of the node.
	Client *client.Client
	// Result describes the response. Its code is OK unless the call changes it.
	Result Result

	service *Service
	from    Origin
	// values is the memory of the values that the call is reading.
	values Account
}

// Execute authorizes, admits, runs and counts a call. The context of run ends shortly before the
// client's deadline, when the node stops, and when it is cut off (PLAIN-5).
func (s *Service) Execute(ctx context.Context, from Origin, call Call, run func(context.Context, *Execution) error) error {
	if !s.enterFrom(from.Admission) {
		return from.Admission.Reject(call.Kind, ErrStopping)
	}
	defer s.running.Done()
	currency := auth.Confirmed
	if call.Stale {
		currency = auth.Frozen
	}
	provisional := from.Caller.lacks(currency)
	if denied := from.Caller.Authorize(call.Permissions); denied != nil {
		return from.Admission.Reject(call.Kind, denied)
	}
	end, own := s.closed, &s.data
	if call.Wait > 0 {
		end = s.stopping
	}
	if call.Coordinates {
		own = &s.coordination
	}
	ctx, cancel, release := s.callContext(ctx, from, end)
	defer release()
	if call.Wait > 0 && !from.Caller.trusted {
		go cancelOnDenial(ctx, cancel, from.Caller, call.Permissions)
	}

	// The client must still learn the outcome, so the call ends before its deadline.
	if deadline, ok := ctx.Deadline(); ok {
		var endEarly context.CancelFunc
		ctx, endEarly = context.WithDeadline(ctx, beforeDeadline(deadline))
		defer endEarly()
	}
	var failure *Error
	replaced := from.Admission.Run(ctx, from.Conn, call.Request, func(ctx context.Context) Result {
		budget := from.Admission.Budget
		x := &Execution{Result: Result{Code: kvpb.Code_OK}, service: s, from: from, values: Account{Budget: budget, Allowance: LargeBytes}}
		budget.Add(int64(call.Bytes))
		defer func() { budget.Add(-int64(call.Bytes) - x.values.Bytes()) }()
		var err error
		x.Client, err = own.open()
		if err == nil && provisional {
			err = x.authorizeAgain(ctx, currency, call.Permissions)
		}
		if err == nil {
			err = run(ctx, x)
		}
		if err == nil {
			return x.Result
		}
		cause := context.Cause(ctx)
		outcome := Classify(err, cause)
		if outcome == ErrTooBusy {
			s.NoteOverloaded()
		}
		failure = new(*outcome)
		failure.CutOff = errors.Is(cause, ErrCutOff)
		return Result{Code: failure.ResponseCode()}
	})
	if replaced == ErrCongested {
		s.NoteCongested()
	}
	switch {
	case replaced != nil:
		return replaced
	case failure != nil:
		return failure
	}
	return nil
}

// authorizeAgain repeats the check of a call once the node's list of users is current enough. The
// call waits for that within its admission, as it would for a leader.
func (x *Execution) authorizeAgain(ctx context.Context, currency auth.Currency, check func(*auth.Permit) error) error {
	ctx, cancel := context.WithTimeout(ctx, x.from.Admission.Timeout)
	defer cancel()
	if err := x.from.Caller.AwaitCurrency(ctx, currency); err != nil {
		return err
	}
	if denied := x.from.Caller.Authorize(check); denied != nil {
		return denied
	}
	return nil
}

// callContext returns the context of a call. It ends with the cause ErrStopping when end does, and
// with ErrCutOff if the node is cut off. The caller must call release.
func (s *Service) callContext(ctx context.Context, from Origin, end context.Context) (_ context.Context, cancel context.CancelCauseFunc, release func()) {
	ctx, cancel, unregister := untilStopping(ctx, end)
	returned := from.Returned != nil && s.CutOff()
	forget := s.WhenCutOff(cutOffGrace, func() {
		if returned {
			from.Returned()
		}
		cancel(ErrCutOff)
	})
	return ctx, cancel, func() {
		forget()
		unregister()
	}
}

// untilStopping is callContext for a call that survives while the node is cut off.
func untilStopping(ctx, end context.Context) (_ context.Context, cancel context.CancelCauseFunc, release func()) {
	ctx, cancel = context.WithCancelCause(ctx)
	unregister := context.AfterFunc(end, func() { cancel(ErrStopping) })
	return ctx, cancel, func() {
		unregister()
		cancel(nil)
	}
}

// cancelOnDenial ends a call when its client loses a permission (PLAIN-1).
func cancelOnDenial(ctx context.Context, cancel context.CancelCauseFunc, caller Caller, check func(*auth.Permit) error) {
	if denied := caller.awaitDenial(ctx, check); denied != nil {
		cancel(denied)
	}
}

// beforeDeadline returns a time that leaves a tenth of the remaining time for a last step.
func beforeDeadline(deadline time.Time) time.Time {
	return deadline.Add(-min(max(time.Until(deadline), 0)/10, maxDeadlineMargin))
}

// LimitReads returns a context in which the values that a read assembles are charged to the call.
// The read fails if there is no memory for them.
func (x *Execution) LimitReads(ctx context.Context) context.Context {
	return client.WithReadLimit(ctx, func(bytes int) bool {
		// The rest of the read may need this node's memory too. If the node were full, the read
		// would wait for the memory that it holds itself.
		more := int64(bytes) - x.values.Bytes()
		return more <= 0 || x.values.TryAdd(more, x.values.Budget.Limit/4*3)
	})
}

// withoutDeadline hides the deadline of a context, which still ends at that time. The Go client
// then applies its own timeout to each step, so that a long call fails quickly in an outage.
type withoutDeadline struct{ context.Context }

// Deadline implements context.Context.
func (withoutDeadline) Deadline() (time.Time, bool) { return time.Time{}, false }

// executeLogged is Execute for a call on keys, which is logged if it is slow or expensive.
func (s *Service) executeLogged(ctx context.Context, from Origin, call Call, method string, keys kvop.Range, run func(context.Context, *Execution) error) error {
	began := time.Now()
	bytes := call.Bytes
	err := s.Execute(ctx, from, call, func(ctx context.Context, x *Execution) error {
		defer func() { bytes += x.Result.Bytes }()
		return run(ctx, x)
	})
	s.cfg.RequestLog.Finished(time.Since(began), bytes, func() LoggedRequest {
		code := kvpb.Code_OK
		if err != nil {
			code = Classify(err, nil).ResponseCode()
		}
		return LoggedRequest{Requester: from.Requester(), Method: method, Outcome: code.String(), Key: keys.From, End: keys.To}
	})
	return err
}
