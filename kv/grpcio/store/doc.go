// Package store implements the gRPC service Store (package storepb), through which programs in
// other languages use a cluster without knowing about partitions or sessions. It only translates:
// package service authorizes, admits and executes the calls, and keeps their leases and locks.
//
// A request with a field that the node does not know is rejected, because ignoring a condition or
// an option could do harm.
package store
