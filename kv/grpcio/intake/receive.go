package intake

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"

	"github.com/holdfastdb/holdfast/internal/protosize"
	"github.com/holdfastdb/holdfast/internal/stack"
	"github.com/holdfastdb/holdfast/kv/grpcio/dial"
	"github.com/holdfastdb/holdfast/kv/kvpb"
)

// largeMessage is the size from which the messages of a Budget are decoded one at a time.
const largeMessage = 2 << 20

// incoming is passed to gRPC in place of a message, so that the codec learns whose message it
// decodes.
type incoming struct {
	call    *call
	message proto.Message
	// rejected is not returned by the codec, because gRPC would report it as an internal error.
	rejected error
}

// codec is dial.Codec with the checks of INTAKE-4.
type codec struct{ dial.Codec }

// Unmarshal implements encoding.CodecV2.
func (codec) Unmarshal(data mem.BufferSlice, v any) error {
	in, ok := v.(*incoming)
	if !ok {
		return errors.New("the service was not registered through intake.Server")
	}
	if in.rejected == nil {
		in.rejected = in.call.decode(data, in.message)
	}
	return nil
}

// decode checks a message, charges it to the call and decodes it.
func (c *call) decode(data mem.BufferSlice, into proto.Message) error {
	in, size := c.conn.intake, data.Len()
	compressed := in.cfg.Gzip && len(data) == 1 && isGzip(data[0].ReadOnlyData())
	if compressed {
		size = inflatedSize(data[0].ReadOnlyData())
	}
	if size > c.limits.Message {
		return in.tooLarge(c.limits.Message)
	}
	if size > largeMessage || compressed && size > largeInflated {
		c.limits.Budget.decoding.Lock()
		defer c.limits.Budget.decoding.Unlock()
	}
	received := data.Len()
	if compressed {
		select {
		case <-c.closed: // The calls that their clients have canceled must not pile up at the lock.
			return context.Canceled
		default:
		}
		message, err := inflate(data[0].ReadOnlyData())
		if err != nil {
			return in.malformed(into, err)
		}
		data = mem.BufferSlice{mem.SliceBuffer(message)}
	}
	whole := dial.Contiguous(data)
	defer whole.Free()
	elements, err := protosize.Elements(into, whole.ReadOnlyData(), c.limits.Elements)
	if errors.Is(err, protosize.ErrElements) {
		return in.invalid("the message has too many requests, operations or keys: split it into several messages")
	}
	if err == nil {
		if err := c.chargeDecoded(received, size-received+elements); err != nil {
			return err
		}
		err = dial.Codec{}.Unmarshal(mem.BufferSlice{whole}, into)
	}
	if err != nil {
		return in.malformed(into, err)
	}
	return nil
}

func (in *Intake) malformed(m proto.Message, err error) error {
	message := fmt.Sprintf("cannot decode the %s: %v", m.ProtoReflect().Descriptor().Name(), err)
	return in.cfg.Status(&kvpb.Response{Code: kvpb.Code_INVALID, Reason: kvpb.Reason_MALFORMED_MESSAGE, Message: message})
}

// chargeDecoded replaces the charge for the frames of a message by the charge for its decoded form,
// which takes growth bytes more than the size that was received.
func (c *call) chargeDecoded(size, growth int) error {
	in := c.conn.intake
	in.mu.Lock()
	defer in.mu.Unlock()
	if !c.awaitDecoding(growth) {
		return in.tooManyCalls()
	}
	// The frames of a call are not told apart, so the rest keeps a proportional share of their
	// memory.
	rest, frames := max(0, c.unread-messageHeaderBytes-size), 0
	if rest > 0 {
		frames = int(int64(c.frames) * int64(rest) / int64(c.unread))
	}
	c.unread = rest
	c.hold(frames, c.decoded+size+growth)
	return nil
}

// receive receives a message with recv, which is gRPC's RecvMsg.
func (c *call) receive(recv func(any) error, message any) error {
	in := &incoming{call: c, message: message.(proto.Message)}
	if err := recv(in); err != nil {
		return err
	}
	return in.rejected
}

// receiveNext receives a message of a client stream. The handler has finished with the previous
// one.
func (c *call) receiveNext(recv func(any) error, message any) error {
	c.conn.intake.mu.Lock()
	c.hold(c.frames, 0)
	c.conn.intake.mu.Unlock()
	return c.receive(recv, message)
}

// receiveOnly receives the only request of a call, which stays charged while the call is open.
func (c *call) receiveOnly(recv func(any) error, message any) (err error) {
	if c.complete.Load() {
		err = c.receive(recv, message)
	} else {
		err = c.untilEnded(func() error { return c.receive(recv, message) })
	}
	if err != nil {
		return err
	}
	in := c.conn.intake
	in.mu.Lock()
	defer in.mu.Unlock()
	if c.reason != nil {
		return c.reason
	}
	if !c.keep(c.decoded) {
		return in.tooManyCalls()
	}
	c.hold(c.frames, 0)
	return nil
}

// untilEnded returns the result of do, or the reason why the call must end. Only the return of the
// handler interrupts RecvMsg, so do runs on another goroutine, which ends soon afterwards.
func (c *call) untilEnded(do func() error) error {
	done := make(chan error, 1)
	go func() {
		stack.Grow()
		done <- do()
	}()
	select {
	case err := <-done:
		return err
	case <-c.ended:
		return c.reason
	}
}

// rejected returns the reason if the call must end.
func (c *call) rejected() error {
	select {
	case <-c.ended:
		return c.reason
	default:
		return nil
	}
}
