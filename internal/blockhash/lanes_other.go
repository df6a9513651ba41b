//go:build !amd64

package blockhash

func hasLanes() bool { return false }

func hasSHA() bool { return false }

func sumLanes([][]byte) [Lanes]Digest { panic("blockhash: this processor has no lanes") }
