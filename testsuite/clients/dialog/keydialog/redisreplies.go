package keydialog

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/kv/resp"
	"github.com/holdfastdb/holdfast/testsuite/clients/dialog"
)

// The model gives its replies the types of resp.ReadReply, or one of these.
type (
	// failure is an error with this code. An empty code matches every error.
	failure string
	// matching matches the replies for which its function returns true.
	matching struct {
		description string
		matches     func(got any) bool
	}
)

func (m matching) String() string { return m.description }

const (
	errInvalid failure = "ERR"
	errDenied  failure = "NOPERM"
)

func isFailure(reply any, f failure) bool {
	is, _ := reply.(failure)
	return is == f
}

// between matches a number.
func between(least, most int64) matching {
	return matching{fmt.Sprintf("%d to %d", least, most), func(got any) bool {
		n, isNumber := got.(int64)
		return isNumber && least <= n && n <= most
	}}
}

// containing matches a reply whose text has all of the parts.
func containing(parts ...string) matching {
	return matching{fmt.Sprintf("something with %q", parts), func(got any) bool {
		return codeOf(got) == "" && !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(show(got), part) })
	}}
}

// codeOf returns the first word of an error reply, or "" for any other reply.
func codeOf(reply any) failure {
	text, _ := reply.(resp.Error)
	code, _, _ := strings.Cut(string(text), " ")
	return failure(code)
}

func matches(got, want any) bool {
	switch want := want.(type) {
	case failure:
		return codeOf(got) != "" && (want == "" || want == codeOf(got))
	case matching:
		return want.matches(got)
	case []any:
		list, isList := got.([]any)
		return isList && slices.EqualFunc(list, want, matches)
	case []byte:
		text, isBulk := got.([]byte)
		return isBulk && bytes.Equal(text, want)
	case nil:
		return got == nil
	case string, int64:
		return reflect.DeepEqual(got, want)
	}
	panic(fmt.Sprintf("keydialog: the model has replied with a %T", want))
}

// show formats a reply.
func show(reply any) string {
	switch reply := reply.(type) {
	case []byte:
		return fmt.Sprintf("%.100q", reply)
	case []any:
		var parts []string
		for _, element := range reply {
			parts = append(parts, show(element))
		}
		return "[" + strings.Join(parts, " ") + "]"
	}
	return fmt.Sprint(reply)
}

// outcomeOfReply classifies a reply that the model has not predicted, by "Errors" in
// docs/reference/redis.md.
func outcomeOfReply(reply any) dialog.Outcome {
	switch codeOf(reply) {
	case "", stoppedCode:
		return dialog.Served
	case errDenied:
		return dialog.Denied
	case "OOM":
		return dialog.NoSpace
	case errInvalid, "UNAVAILABLE", "EXECABORT", "NOAUTH":
		return dialog.Failed
	}
	return dialog.Unknown
}

func count(b bool) int64 {
	if b {
		return 1
	}
	return 0
}
