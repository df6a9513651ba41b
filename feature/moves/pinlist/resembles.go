package pinlist

import (
	"bytes"
	"io"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// sampleItems is the number of items by which Resembles judges a file.
const sampleItems = 100

// Resembles reports whether most of the first items of a file are CIDs. If isWhole is false, head
// is only the beginning of the file.
func Resembles(head []byte, isWhole bool) bool {
	if !isWhole {
		head = withoutCutItem(head)
	}
	items, cids := 0, 0
	// The entries decide, because a part of a list may be invalid as a whole.
	_ = Read(bytes.NewReader(head), clusterapi.PinOptions{}, func(e Entry) error {
		if (e.Err == nil || IsOptionError(e.Err)) && isCID(e.Cid) {
			cids++
		}
		if items++; items == sampleItems {
			return io.EOF
		}
		return nil
	})
	return cids > items/2
}

// withoutCutItem ends the beginning of a file after a whole line. It ends JSON at the outermost
// comma of its second half, and closes the brackets that are open there.
func withoutCutItem(head []byte) []byte {
	text := bytes.TrimLeft(head, "\ufeff \t\r\n")
	if len(text) == 0 || !isOneOf(text[0], "{[") {
		return head[:bytes.LastIndexAny(head, "\r\n")+1]
	}
	var open, closing []byte
	end, quoted := len(text), false
	for i := 0; i < len(text) && len(open) <= yamlDepth; i++ {
		switch c := text[i]; {
		case c == '"':
			quoted = !quoted
		case quoted && c == '\\':
			i++
		case quoted:
		case c == '{':
			open = append(open, '}')
		case c == '[':
			open = append(open, ']')
		case isOneOf(c, "}]") && len(open) > 0:
			open = open[:len(open)-1]
		case c == ',' && i > len(text)/2 && (end == len(text) || len(open) < len(closing)):
			end, closing = i, slices.Clone(open)
		}
	}
	slices.Reverse(closing)
	return slices.Concat(text[:end], closing)
}
