package server

// ErrWasClosed is the former name of ErrWasSecure.
var ErrWasClosed = ErrWasSecure
