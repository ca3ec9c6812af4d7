// Package keys implements the commands that read, write and watch keys. They call kv/client
// directly. Most of their tests are in package cli, which runs whole command lines.
package keys
