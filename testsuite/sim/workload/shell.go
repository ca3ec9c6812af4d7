package workload

import (
	"github.com/holdfastdb/holdfast/kv/client/core"
	"github.com/holdfastdb/holdfast/kv/env"
	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/netsim"
	"github.com/holdfastdb/holdfast/testsuite/plan/limits"
	"github.com/holdfastdb/holdfast/testsuite/sim/oracle"
	"github.com/holdfastdb/holdfast/testsuite/sim/rules/control"
)

// Shell carries the messages and timers of a client's core, as kv/client does in production. A
// client that embeds it only has to add Turn to be an env.Program.
type Shell struct {
	Host env.Host
	Core *core.Core
	// incarnation counts the client's restarts. Real connections end with their process, but all
	// incarnations share the simulated links, so request ids include the incarnation.
	incarnation uint64
	armed       env.Instant
	// rules checks the core of a client that was started with Boot, and is otherwise nil.
	rules *control.Client
	// steps checks it against the specification in the same case.
	steps *oracle.Client
}

// incarnationShift is the position of the incarnation in a request id.
const incarnationShift = 48

// Boot starts a new incarnation of the client with the given number.
func (s *Shell) Boot(r *Run, number int, h env.Host) error { return s.boot(r, number, h, nil) }

func (s *Shell) boot(r *Run, number int, h env.Host, small limits.Set) error {
	t := &r.Plan.Settings
	cfg := core.Config{
		Endpoints: r.Plan.Machines(), Seed: netsim.Derive(r.Plan.Seed, "client", uint64(number)),
		AttemptTimeout: t.AttemptTimeout, SessionWindow: t.SessionWindow, KeepAlive: t.SessionTTL / 4,
	}
	if r.Plan.Sharded() {
		cfg.Sharded, cfg.Addresses = true, r.Addresses()
	}
	small.ApplyToClient(&cfg)
	err := s.Connect(cfg, h)
	s.incarnation = r.Process(number).Incarnation() - 1
	s.rules = control.NewClient(s.Core, &cfg, r.Oracle.Check)
	s.steps = r.Oracle.Client(r.Process(number).ID())
	return err
}

// Connect creates a core that is connected to all nodes. A client that never restarts may call it
// instead of Boot.
func (s *Shell) Connect(cfg core.Config, h env.Host) error {
	if err := cfg.Check(); err != nil {
		return err
	}
	*s = Shell{Host: h, Core: core.New(cfg, h.Now()), armed: env.Never}
	for endpoint := range cfg.Endpoints {
		s.Core.Connected(h.Now(), endpoint)
	}
	return nil
}

// Receive implements env.Program.
func (s *Shell) Receive(from env.NodeID, payload []byte) {
	for _, resp := range DecodeResponses(payload) {
		s.deliver(from, resp)
	}
}

// deliver passes a response to the core, unless it is for an earlier incarnation.
func (s *Shell) deliver(from env.NodeID, resp *kvpb.Response) {
	if resp.Id>>incarnationShift == s.incarnation {
		resp.Id &= 1<<incarnationShift - 1
		s.Core.Response(s.Host.Now(), int(from)-1, resp)
		s.rules.Received(s.Host.Now(), resp)
	}
}

// Tick implements env.Program.
func (s *Shell) Tick() {
	s.armed = env.Never
	s.Core.Tick(s.Host.Now())
}

// Arm requests a Tick at the given time, unless an earlier one is already requested.
func (s *Shell) Arm(at env.Instant) {
	if at < s.armed {
		s.armed = at
		s.Host.Arm(at)
	}
}

// Completed reports operations that have ended. It follows the Send of the same output.
func (s *Shell) Completed(done []core.Completion) {
	for i := range done {
		s.steps.Completed(&done[i])
	}
}

// Send sends one batch to each endpoint, in the order of the endpoints' first requests.
func (s *Shell) Send(sends []core.Send) {
	s.rules.Sending(s.Host.Now(), sends)
	batches := make(map[int][]*kvpb.Request, 1)
	var order []int
	for _, x := range sends {
		if batches[x.Endpoint] == nil {
			order = append(order, x.Endpoint)
		}
		x.Request.Id |= s.incarnation << incarnationShift
		s.steps.Sending(x)
		batches[x.Endpoint] = append(batches[x.Endpoint], x.Request)
	}
	for _, endpoint := range order {
		s.Host.Send(env.NodeID(endpoint+1), env.ChannelControl, EncodeRequests(batches[endpoint]...))
		for _, r := range batches[endpoint] {
			r.Id &= 1<<incarnationShift - 1 // the core may send the request again
		}
	}
}

// EncodeRequests returns the payload of a message to a node.
func EncodeRequests(requests ...*kvpb.Request) []byte {
	payload, err := (&kvpb.RequestBatch{Requests: requests}).MarshalVT()
	if err != nil {
		panic("workload: encoding requests: " + err.Error())
	}
	return payload
}

// DecodeResponses decodes the payload of a message from a node.
func DecodeResponses(payload []byte) []*kvpb.Response {
	var batch kvpb.ResponseBatch
	if batch.UnmarshalVT(payload) != nil {
		panic("workload: a node sent bytes that do not decode")
	}
	return batch.Responses
}
