// Package measure compares key-value stores on one Linux machine.
//
// All stores have the same load: a closed loop, in which each of many clients sends its next
// operation when the previous one completes. Keys have 16 B and are chosen at random; values cannot
// be compressed. Each store has three servers on loopback, with new data for each turn. They share
// the machine with the clients and with whatever else runs there, so CPU for each operation says
// more than operations per second, and only ratios within one round count.
//
// This package imports none of the other stores, so that it can be checked without downloading
// them. Package stores has their adapters.
//
// Contract, by number:
//
//	MEAS-1  In a round each store has its turn. Ratios are taken within one round; tables have the
//	        round with the median ratio, and both of its figures.
//	MEAS-2  When Run returns, no server runs and no temporary file is left. If this process is
//	        killed, the servers die with it.
//	MEAS-3  A measurement in which an operation failed is an error, not a result. The exception is
//	        a call of the rate limiter for which the server gives up: it is repeated, and reported.
//	        Overload, whose load is an open loop, counts only the puts that meet their deadlines.
package measure
