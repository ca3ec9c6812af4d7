package stack

// frameBytes makes the runtime choose a stack of 16 KiB, which is enough for a gRPC handler.
const frameBytes = 10 << 10

// Grow enlarges the stack of the calling goroutine. The runtime doubles a stack whenever it is
// full, and walks all its frames to do so, which is cheap only while there are few.
//
//go:noinline
func Grow() {
	var frame [frameBytes]byte
	use(frame[:])
}

// use keeps the compiler from removing the frame.
//
//go:noinline
func use([]byte) {}
