//go:build !amd64

package blockhash

func hasLanes() bool { return false }

func minLanes() int { return 0 }

func sumLanes([][]byte) [Lanes]Digest { panic("blockhash: this processor has no lanes") }
