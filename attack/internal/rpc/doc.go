// Package rpc lets a workload make gRPC calls of its own over the connection of a driver.
package rpc
