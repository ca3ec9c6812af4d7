// Package bit decides whether the history of a register that holds one bit is linearizable. Such a
// register stands for one element of a set.
//
// With only two values, a write needs no place of its own in the order: it can take effect at any
// time at which the bit has its value. So every operation that returned merely requires that the
// bit has its value at some time during the operation, and each change of the bit uses up one write
// that is in progress. The check follows the history in time order, changes the bit as late as
// possible, and uses the write that returns first. The only choice is whether to use a write just
// before it returns. The check keeps the outcomes of that choice which no other outcome can
// imitate. There are at most a few of them if each value is written once, and rarely more
// otherwise.
package bit
