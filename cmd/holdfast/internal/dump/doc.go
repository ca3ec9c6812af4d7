// Package dump implements `holdfast export` and `holdfast import`. Package pairfile reads the file
// formats. The tests are in package cli, which runs whole command lines.
package dump
