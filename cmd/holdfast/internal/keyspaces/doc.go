// Package keyspaces has the commands with which an operator lists, limits and drops the keyspaces
// of etcd's API, and the Loader with which restores and imports fill them.
package keyspaces
