// Package memberlist is a set that hashicorp/memberlist spreads by gossip over UDP and TCP. It
// shows a test of a service that is only eventually consistent.
package memberlist
