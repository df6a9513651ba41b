package blockhash

import (
	"crypto/sha256"
	"encoding/binary"
	"os"
	"slices"
	"strings"

	"github.com/klauspost/cpuid/v2"
	"golang.org/x/sys/cpu"
)

const (
	chunkBytes = sha256.BlockSize
	// stepBytes bounds the bytes of a lane in one call of compress, which Go cannot preempt.
	stepBytes = 16 << 10
)

// hasLanes reports whether the processor and the operating system can run compress.
func hasLanes() bool { return cpu.X86.HasAVX512F && cpu.X86.HasAVX512BW }

// minLanes returns the number of full lanes from which compress beats the standard library, or 0 if
// it never does. With SHA instructions that is only known for Intel's processors.
func minLanes() int {
	switch {
	case !hasLanes():
		return 0
	case !hasSHA():
		return 3
	case cpuid.CPU.VendorID == cpuid.Intel:
		return 8
	}
	return 0
}

// hasSHA reports whether the standard library uses SHA instructions.
func hasSHA() bool {
	return cpuid.CPU.Has(cpuid.SHA) &&
		!slices.Contains(strings.Split(os.Getenv("GODEBUG"), ","), "cpu.sha=off")
}

// compress hashes so many chunks of 64 bytes from each address, at least one. The state has the
// eight words of SHA-256, each for all lanes.
//
//go:noescape
func compress(state *[8][Lanes]uint32, from *[Lanes]*byte, chunks int)

// lane is the unhashed part of a message.
type lane struct {
	next []byte // whole chunks; empty: the lane is finished
	last []byte // follows next: the bytes after the message's whole chunks, with the padding
}

// newLane returns the lane of a message. Its padding is written to a buffer of zeros.
func newLane(message []byte, buffer *[2 * chunkBytes]byte) lane {
	const lengthBytes = 8
	whole := len(message) - len(message)%chunkBytes
	rest := copy(buffer[:], message[whole:])
	buffer[rest] = 0x80
	last := buffer[:]
	if rest < chunkBytes-lengthBytes {
		last = buffer[:chunkBytes]
	}
	binary.BigEndian.PutUint64(last[len(last)-lengthBytes:], 8*uint64(len(message)))
	if whole == 0 {
		return lane{next: last}
	}
	return lane{message[:whole], last}
}

// sumLanes returns the digests of up to Lanes messages.
func sumLanes(messages [][]byte) (digests [Lanes]Digest) {
	var state [8][Lanes]uint32
	for word, initial := range [8]uint32{0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a,
		0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19} {
		for i := range Lanes {
			state[word][i] = initial
		}
	}
	var lanes [Lanes]lane
	var buffers [Lanes][2 * chunkBytes]byte
	for i, message := range messages {
		lanes[i] = newLane(message, &buffers[i])
	}
	for unfinished := len(messages); unfinished > 0; {
		from, bytes := nextStep(&lanes)
		compress(&state, &from, bytes/chunkBytes)
		for i, l := range lanes {
			switch {
			case len(l.next) == 0:
			case len(l.next) > bytes:
				lanes[i].next = l.next[bytes:]
			case len(l.last) > 0:
				lanes[i] = lane{next: l.last}
			default:
				lanes[i] = lane{}
				unfinished--
				for word := range state {
					binary.BigEndian.PutUint32(digests[i][4*word:], state[word][i])
				}
			}
		}
	}
	return digests
}

// nextStep returns where each lane continues, and how many bytes all unfinished lanes have there. A
// finished lane repeats the work of another one, so that it reads valid memory.
func nextStep(lanes *[Lanes]lane) (from [Lanes]*byte, bytes int) {
	var valid *byte
	bytes = stepBytes
	for i, l := range lanes {
		if len(l.next) > 0 {
			valid = &l.next[0]
			from[i] = valid
			bytes = min(bytes, len(l.next))
		}
	}
	for i := range from {
		if from[i] == nil {
			from[i] = valid
		}
	}
	return from, bytes
}
