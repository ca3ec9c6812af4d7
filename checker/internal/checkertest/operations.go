package checkertest

import "github.com/holdfastdb/holdfast/checker/history"

// Op returns an operation on the key "k". A return of 0 stands for an unknown outcome.
func Op(kind history.Kind, call, ret int64, value string, res history.Result) history.Operation {
	o := history.Operation{
		ID: history.OpID(call), Client: uint64(call), Call: call, Return: ret, Outcome: history.OK,
		Input: history.Input{Kind: kind, Key: "k", Value: value}, Result: res,
	}
	if ret == 0 {
		o.Return, o.Outcome, o.Result = history.Never, history.Unknown, history.Result{}
	}
	return o
}

// Put returns a write.
func Put(call, ret int64, value string, version uint64) history.Operation {
	return Op(history.Put, call, ret, value, history.Result{Version: version})
}

// Get returns a read that found a value.
func Get(call, ret int64, value string, version uint64) history.Operation {
	return Op(history.Get, call, ret, "", history.Result{Found: true, Value: value, Version: version})
}

// Absent returns a read that found nothing.
func Absent(call, ret int64) history.Operation {
	return Op(history.Get, call, ret, "", history.Result{})
}

// CASValue returns a compare-and-set by value whose condition held.
func CASValue(call, ret int64, expect, value string, version uint64) history.Operation {
	o := Op(history.CASValue, call, ret, value, history.Result{Swapped: true, Version: version})
	o.ExpectValue = expect
	return o
}

// CASVersion returns a compare-and-set by version whose condition held.
func CASVersion(call, ret int64, expect uint64, value string, version uint64) history.Operation {
	o := Op(history.CASVersion, call, ret, value, history.Result{Swapped: true, Version: version})
	o.ExpectVersion = expect
	return o
}

// Refused returns a compare-and-set by version that found another version, or no key if actual is
// "".
func Refused(call, ret int64, expect uint64, actual string, version uint64) history.Operation {
	o := Op(history.CASVersion, call, ret, "never", history.Result{Found: actual != "", Value: actual, Version: version})
	o.ExpectVersion = expect
	return o
}
