package syncs

// GrowStack grows the stack of a new goroutine to 32 KiB, which a read of a database or a call to
// another peer needs. A stack otherwise doubles step by step, and the runtime adjusts each of its
// frames every time. Call GrowStack first, while the stack has almost no frames.
func GrowStack() { largeFrame(-1) }

// largeFrame reserves its frame when it is called, but touches it only for a valid index.
//
//go:noinline
func largeFrame(index int) byte {
	if index < 0 {
		return 0
	}
	var frame [16 << 10]byte
	frame[index/2] = 1
	return frame[index]
}
