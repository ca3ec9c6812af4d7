// Package testport gives tests loopback ports that stay theirs while a node is restarted.
package testport
