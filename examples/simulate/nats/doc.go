// Package nats simulates a stream of NATS JetStream with three replicas. Version 2.10.20 can lose
// the whole stream in kills (https://github.com/nats-io/nats-server/issues/6888). control.mod
// selects a version with the fix, which needs Go 1.27.
package nats
