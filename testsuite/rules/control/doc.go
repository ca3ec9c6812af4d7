// Package control checks the rules of the control plane of a sharded cluster.
package control
