// Package fields draws protobuf messages from their descriptors, so that a generator of requests
// cannot forget a field. It also lists the fields that a message has set, so that a search can
// require that each one has occurred.
package fields
