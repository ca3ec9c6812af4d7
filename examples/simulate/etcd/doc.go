// Package etcd simulates an embedded etcd. Version 3.6.4 serves stale reads after a pause
// (https://github.com/etcd-io/etcd/issues/20418). control.mod selects a version with the fix.
package etcd
