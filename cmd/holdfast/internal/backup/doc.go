// Package backup has the commands that back up a cluster, restore it and check backups. Their files
// are written and read by kv/backup, whose invariants (BAK) also cover these commands.
package backup
