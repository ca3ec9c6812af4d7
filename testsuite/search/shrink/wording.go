package shrink

import (
	"fmt"

	"github.com/holdfastdb/holdfast/checker/history"
)

// asked returns a client's request in words, long and short.
func asked(in *history.Input) (long, short string) {
	key := quote(in.Key)
	switch in.Kind {
	case history.Get:
		if in.Stale {
			return "read " + key + ", stale allowed", "stale get " + key
		}
		return "read " + key, "get " + key
	case history.Put:
		return fmt.Sprintf("write %s to %s", quote(in.Value), key), fmt.Sprintf("put %s=%s", key, quote(in.Value))
	case history.Erase:
		return "delete " + key, "delete " + key
	case history.CASVersion:
		return fmt.Sprintf("write %s to %s if its version is %d", quote(in.Value), key, in.ExpectVersion), fmt.Sprintf("cas %s=%s", key, quote(in.Value))
	case history.CASValue:
		return fmt.Sprintf("write %s to %s if its value is %s", quote(in.Value), key, quote(in.ExpectValue)), fmt.Sprintf("cas %s=%s", key, quote(in.Value))
	case history.PutIfAbsent:
		return fmt.Sprintf("write %s to %s if it does not exist", quote(in.Value), key), fmt.Sprintf("new %s=%s", key, quote(in.Value))
	}
	return in.Kind.String() + " " + key, in.Kind.String()
}

// quote quotes all but plain words.
func quote(text string) string {
	for _, c := range text {
		if c <= ' ' || c > '~' || c == '"' {
			return fmt.Sprintf("%q", text)
		}
	}
	return text
}

// answered returns the answer to an operation in words.
func answered(op *history.Operation) string {
	r := &op.Result
	what := "done"
	switch {
	case op.Kind.Conditional() && !r.Swapped && r.Found:
		what = fmt.Sprintf("condition not met, the value is %s at version %d", quote(r.Value), r.Version)
	case op.Kind.Conditional() && !r.Swapped:
		what = "condition not met, the key does not exist"
	case op.Kind == history.Get && !r.Found, op.Kind == history.Erase && !r.Found:
		what = "not found"
	case op.Kind == history.Get:
		what = fmt.Sprintf("%s at version %d", quote(r.Value), r.Version)
	}
	if r.Index > 0 {
		what += fmt.Sprintf(", index %d", r.Index)
	}
	if r.Partition > 0 {
		what += fmt.Sprintf(" of partition %d", r.Partition)
	}
	if r.Node > 0 {
		what += fmt.Sprintf(", from node %d", r.Node)
	}
	return what
}

// brief is the short form of answered.
func brief(op *history.Operation) string {
	switch value, seen := op.Observed(); {
	case op.Kind.Conditional() && !op.Result.Swapped:
		return "refused"
	case seen:
		return quote(value)
	case op.Kind == history.Get:
		return "nothing"
	}
	return "ok"
}
