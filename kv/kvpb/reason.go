package kvpb

import "strings"

// releasedMessages are the texts by which nodes that predate Response.Reason report a reason.
// Released clients look for most of these texts, so today's nodes must still send those.
var releasedMessages = []struct {
	text   string
	reason Reason
}{
	{": the keys of a request must be of one partition", Reason_KEY_IN_OTHER_PARTITION},
	{"there is no partition ", Reason_NO_SUCH_PARTITION},
	{" is not known", Reason_UNSUPPORTED_REQUEST},
	{" that this node does not know", Reason_UNSUPPORTED_REQUEST},
	{"there is no rule for ", Reason_UNSUPPORTED_METHOD},
	{" may not call ", Reason_METHOD_NOT_PERMITTED},
	{"restored from another backup", Reason_OTHER_RESTORE},
	{"a restore only has PUT operations", Reason_UNSUPPORTED_RESTORE_OP},
	{" needs feature level ", Reason_FEATURE_LEVEL_TOO_LOW},
}

// RejectionReason returns the reason of an INVALID response. If the node is too old to set
// Response.Reason, the reason is derived from its message.
func (x *Response) RejectionReason() Reason {
	if x.GetReason() != Reason_REASON_UNSPECIFIED || x.GetCode() != Code_INVALID {
		return x.GetReason()
	}
	return ReasonOfMessage(x.Message)
}

// ReasonOfMessage derives the reason from the error message of a node that predates
// Response.Reason. It returns Reason_REASON_UNSPECIFIED for any other message.
func ReasonOfMessage(message string) Reason {
	// A message may quote a key, which can contain any of the texts. All keys are quoted with %q.
	if first, last := strings.IndexByte(message, '"'), strings.LastIndexByte(message, '"'); first < last {
		message = message[:first] + message[last+1:]
	}
	for _, m := range releasedMessages {
		if strings.Contains(message, m.text) {
			return m.reason
		}
	}
	return Reason_REASON_UNSPECIFIED
}
