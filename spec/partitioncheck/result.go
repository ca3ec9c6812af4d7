package partitioncheck

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/kv/kvpb"
	"github.com/holdfastdb/holdfast/kv/machine"
	"github.com/holdfastdb/holdfast/spec/interp"
)

// result is what a state machine or a response says about an operation that was executed.
type result struct {
	index           uint64
	conditionFailed bool
	ops             []machine.OpResult
}

func resultOfEntry(r *machine.Result) result {
	return result{r.ResultIndex, r.Status == machine.StatusConditionFailed, r.Ops}
}

func resultOfResponse(resp *kvpb.Response) result {
	ops := make([]machine.OpResult, len(resp.Results))
	for i, r := range resp.Results {
		ops[i] = machine.OpResult{Found: r.Found, Applied: r.Applied, Version: r.Version, Value: r.Value, Count: r.Count}
	}
	return result{resp.Index, resp.Code == kvpb.Code_CONDITION_FAILED, ops}
}

// digest returns a positive hash of the result. It leaves out TTLs, which responses round.
func (r result) digest() interp.Value {
	const usualSize = 64
	b := binary.AppendUvarint(make([]byte, 0, usualSize), r.index)
	b = append(b, byte(interp.Bool(r.conditionFailed)))
	for i := range r.ops {
		op := &r.ops[i]
		b = append(b, byte(interp.Bool(op.Found)), byte(interp.Bool(op.Applied)))
		b = binary.AppendUvarint(binary.AppendUvarint(b, op.Version), op.Count)
		b = binary.AppendUvarint(b, xxhash.Sum64(op.Value))
	}
	return hashValue(b)
}

// encode returns a result in the terms of the specification. One that cannot be the operation's
// becomes its digest, which no guard accepts (PCHK-3).
func (o *Operation) encode(r result) interp.Value {
	c := o.partition.program
	if o.isGet() && len(r.ops) == 1 {
		return c.found(&r.ops[0])
	}
	switch digest := r.digest(); {
	case digest != o.digest, o.kind == c.other, len(r.ops) != 1:
		return digest
	case r.conditionFailed:
		return c.found(&r.ops[0])
	case o.kind == c.delete && !r.ops[0].Found:
		return c.notFound
	}
	return c.done
}

// found returns the result of an operation that has read a key.
func (c *Program) found(r *machine.OpResult) interp.Value {
	if !r.Found {
		return c.notFound
	}
	return hashValue(r.Value)
}

// hashValue returns a positive number for the value of a key.
func hashValue(value []byte) interp.Value { return interp.Value(xxhash.Sum64(value)>>1 | 1) }

func (p *Partition) keyValue(key []byte) interp.Value {
	if number, ok := p.keys.numbers[string(key)]; ok { // This lookup does not copy the key.
		return number
	}
	return p.keys.of(string(key))
}
