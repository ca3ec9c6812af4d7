// Package clidialog runs the real commands for backups, restores, imports, exports and keyspaces,
// and compares their output, their files and their effects with the models of packages keydialog
// and etcddialog. Commands also meet full disks and restricted users, are interrupted, and lose
// nodes halfway. The files to import are written here, as etcd and spreadsheets write them.
package clidialog
