// Package ratelimit bounds how often something happens, such as writing a line to the log.
package ratelimit
