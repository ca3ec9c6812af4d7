package grpcio

// Protocol is the former name of peer.Protocol. It cannot refer to that constant, because the tests
// of package peer import this package.
const Protocol = 2
