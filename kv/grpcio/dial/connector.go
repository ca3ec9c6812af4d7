package dial

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/balancer"
	"google.golang.org/grpc/balancer/base"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/resolver"
)

const (
	// OpenTimeout is how long a connection may take to open, with the lookup and all handshakes.
	OpenTimeout = 20 * time.Second
	// SlowAfter is how long an attempt to connect may take before others are made beside it.
	SlowAfter = time.Second
)

var errSlow = errors.New("no response")

// Patient makes calls wait for a connection that is slow to open. By default they fail after
// SlowAfter, so that their callers try other nodes while it keeps opening.
func Patient() grpc.DialOption { return connectorBuilder{patient: true}.option() }

// connectorBuilder implements balancer.Builder.
type connectorBuilder struct{ patient bool }

func init() {
	balancer.Register(connectorBuilder{})
	balancer.Register(connectorBuilder{patient: true})
}

// Name implements balancer.Builder.
func (b connectorBuilder) Name() string { return fmt.Sprint("holdfast_patient_", b.patient) }

// Build implements balancer.Builder.
func (b connectorBuilder) Build(channel balancer.ClientConn, _ balancer.BuildOptions) balancer.Balancer {
	return &connector{channel: channel, patient: b.patient}
}

func (b connectorBuilder) option() grpc.DialOption {
	return grpc.WithDefaultServiceConfig(fmt.Sprintf(`{"loadBalancingConfig":[{%q:{}}]}`, b.Name()))
}

// connector is the load balancer of a grpc.ClientConn with one address.
//
// An attempt without a response may be slow, or its packets may be lost. No single timeout suits
// both: a short one never opens a slow connection, and a long one misses the end of a partition. So
// the main attempt gets OpenTimeout, and while it is slow, a spare one is started again and again.
// The first to open is used.
type connector struct {
	channel balancer.ClientConn
	patient bool

	mu          sync.Mutex
	address     resolver.Address
	main, spare balancer.SubConn
	// timer starts the next spare attempt. It is nil unless main is connecting.
	timer *time.Timer
	// failing is set from a reported failure until a connection opens.
	failing bool
}

// UpdateClientConnState implements balancer.Balancer. It replaces the connection.
func (c *connector) UpdateClientConnState(s balancer.ClientConnState) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.keepOnly(nil)
	c.address = s.ResolverState.Addresses[0]
	c.failing = false
	c.report(connectivity.Connecting, balancer.ErrNoSubConnAvailable)
	c.main = c.connect()
	return nil
}

// connect starts an attempt. It returns nil if the channel is closing.
func (c *connector) connect() balancer.SubConn {
	address, chosen := newAttempt(c.address)
	var sub balancer.SubConn
	var previous connectivity.State
	listener := func(s balancer.SubConnState) {
		c.mu.Lock()
		defer c.mu.Unlock()
		if sub != c.main && sub != c.spare {
			return
		}
		if s.ConnectivityState == connectivity.Ready {
			chosen()
		}
		c.changed(sub, previous, s)
		previous = s.ConnectivityState
	}
	//lint:ignore SA1019 Only passing several addresses is deprecated.
	sub, err := c.channel.NewSubConn([]resolver.Address{address}, balancer.NewSubConnOptions{StateListener: listener})
	if err != nil {
		return nil
	}
	sub.Connect()
	return sub
}

// changed handles a new state of the main or the spare attempt.
func (c *connector) changed(sub balancer.SubConn, previous connectivity.State, s balancer.SubConnState) {
	switch state := s.ConnectivityState; {
	case state == connectivity.Connecting:
		if sub == c.main {
			c.scheduleSpare()
		}
		if !c.failing {
			c.report(state, balancer.ErrNoSubConnAvailable)
		}
	case state == connectivity.TransientFailure:
		if sub == c.main {
			c.keepOnly(sub)
		}
		c.fail(s.ConnectionError)
	case state == connectivity.Idle && previous == connectivity.TransientFailure: // the backoff is over
		sub.Connect()
	case state == connectivity.Ready, state == connectivity.Idle:
		c.keepOnly(sub)
		c.failing = false
		c.channel.UpdateState(balancer.State{ConnectivityState: state, Picker: picker{sub, state}})
	}
}

// scheduleSpare replaces the spare attempt after about SlowAfter. The jitter keeps a Func that
// alternates between addresses from giving each main attempt the same one.
func (c *connector) scheduleSpare() {
	var timer *time.Timer
	timer = time.AfterFunc(SlowAfter+rand.N(SlowAfter/10), func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.timer != timer {
			return
		}
		if !c.patient {
			c.fail(errSlow)
		}
		c.keepOnly(c.main)
		c.spare = c.connect()
		c.scheduleSpare()
	})
	c.timer = timer
}

// keepOnly makes kept, which may be nil, the main attempt, and ends the others.
func (c *connector) keepOnly(kept balancer.SubConn) {
	for _, sub := range []balancer.SubConn{c.main, c.spare} {
		if sub != nil && sub != kept {
			sub.Shutdown()
		}
	}
	c.main = kept
	c.spare = nil
	if c.timer != nil {
		c.timer.Stop()
		c.timer = nil
	}
}

func (c *connector) fail(err error) {
	c.failing = true
	c.report(connectivity.TransientFailure, err)
}

func (c *connector) report(state connectivity.State, err error) {
	c.channel.UpdateState(balancer.State{ConnectivityState: state, Picker: base.NewErrPicker(err)})
}

// ExitIdle implements balancer.Balancer.
func (c *connector) ExitIdle() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.main != nil {
		c.main.Connect() // does nothing unless it is idle
	}
}

// Close implements balancer.Balancer.
func (c *connector) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.keepOnly(nil)
}

// ResolverError implements balancer.Balancer. The renewer reports no errors.
func (*connector) ResolverError(error) {}

// UpdateSubConnState implements balancer.Balancer. gRPC calls the listeners instead.
func (*connector) UpdateSubConnState(balancer.SubConn, balancer.SubConnState) {}

// picker sends calls to a connection that is ready, and reopens one that is idle.
type picker struct {
	sub   balancer.SubConn
	state connectivity.State
}

// Pick implements balancer.Picker.
func (p picker) Pick(balancer.PickInfo) (balancer.PickResult, error) {
	if p.state == connectivity.Idle {
		p.sub.Connect()
		return balancer.PickResult{}, balancer.ErrNoSubConnAvailable
	}
	return balancer.PickResult{SubConn: p.sub}, nil
}
