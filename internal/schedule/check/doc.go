// Command check fails with the reason if the installed version of Go cannot follow schedules.
package main
