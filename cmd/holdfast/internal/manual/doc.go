// Package manual implements `holdfast man`, which writes the help of all commands as man pages.
package manual
