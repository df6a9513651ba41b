package dags

import (
	"github.com/ipfs/go-cid"
	"google.golang.org/protobuf/encoding/protowire"
)

// The numbers of the fields of a dag-pb node, and of a link in it.
const (
	nodeData, nodeLink            = 1, 2
	linkHash, linkName, linkTsize = 1, 2, 3
)

// canonicalLinks returns the links of a dag-pb block as encoders write it: links with all three
// fields, and then the data. For other bytes ok is false, and boxo's decoder decides. That one
// allocates much more, and makes a collection among 600,000 pinned blocks take 26 % longer.
func canonicalLinks(data []byte) (links []cid.Cid, ok bool) {
	const usualLink = 40 // bytes, with SHA2-256
	for {
		link, rest, ok := cutBytes(data, nodeLink)
		if !ok {
			_, rest, ok = cutBytes(data, nodeData)
			return links, ok && len(rest) == 0
		}
		c, ok := canonicalLink(link)
		if !ok {
			return nil, false
		}
		if links == nil {
			links = make([]cid.Cid, 0, len(data)/max(usualLink, len(link)))
		}
		links, data = append(links, c), rest
	}
}

func canonicalLink(link []byte) (cid.Cid, bool) {
	hash, rest, hasHash := cutBytes(link, linkHash)
	_, rest, hasName := cutBytes(rest, linkName)
	number, kind, n := protowire.ConsumeField(rest)
	c, err := cid.Cast(hash)
	return c, hasHash && hasName && number == linkTsize && kind == protowire.VarintType &&
		n == len(rest) && err == nil
}

// cutBytes returns the value of the first field, if that has the given number and a length.
func cutBytes(message []byte, field protowire.Number) (value, rest []byte, ok bool) {
	number, kind, tag := protowire.ConsumeTag(message)
	if tag < 0 || number != field || kind != protowire.BytesType {
		return nil, nil, false
	}
	value, n := protowire.ConsumeBytes(message[tag:])
	if n < 0 {
		return nil, nil, false
	}
	return value, message[tag+n:], true
}
