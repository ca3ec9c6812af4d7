// Package bubble runs code in the virtual time of testing/synctest, with a watchdog. Virtual time
// does not advance while a goroutine waits for a mutex, so a bubble can freeze where real time
// would go on. The watchdog notices that, and says whose mutex it is.
//
// Delegate moves a test into a process of its own, in which its bubble follows a schedule.
package bubble
