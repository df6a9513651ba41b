package pages

import (
	"bytes"
	"context"
	"html/template"

	"github.com/ipfs/boxo/gateway/assets"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipld/go-ipld-prime/codec/dagcbor"
	"github.com/ipld/go-ipld-prime/codec/dagjson"
	"github.com/ipld/go-ipld-prime/node/basicnode"
	"github.com/multiformats/go-multicodec"
)

// previewData is the input of the template for previews of structured data.
type previewData struct {
	Style   template.CSS
	Path    string
	CID     string
	Codec   string // also its value of ?format=
	Fields  []field
	More    bool
	Decoded bool // the node could be decoded
}

// field is a part of a node.
type field struct {
	Name   string
	Value  string
	Link   string // URL, if the value is a CID
	Long   bool   // the value has several lines
	Fields []field
}

// decode returns the fields of a block, or nil if it is invalid for its codec.
func decode(block blocks.Block) *assets.ParsedNode {
	decoder := dagcbor.Decode
	if block.Cid().Type() == cid.DagJSON {
		decoder = dagjson.Decode
	}
	builder := basicnode.Prototype.Any.NewBuilder()
	if decoder(builder, bytes.NewReader(block.RawData())) != nil {
		return nil
	}
	node, _ := assets.ParseNode(builder.Build()) // nil after an error
	return node
}

// Preview returns the page for a block of DAG-CBOR or DAG-JSON.
func (p *Pages) Preview(ctx context.Context, at Location, block blocks.Block) ([]byte, error) {
	node := decode(block)
	codec := multicodec.Code(at.CID.Type()).String()
	data := previewData{Style: p.style, Path: at.Path, CID: at.CID.String(), Codec: codec,
		Decoded: node != nil}
	if node != nil {
		left := MaxEntries
		gateway := at.Gateway() + "/ipfs/"
		if at.Website {
			gateway = "https://cid.ipfs.tech/#"
		}
		root := fieldOf("", node, gateway, &left)
		data.Fields = root.Fields
		if len(root.Fields) == 0 {
			data.Fields = []field{root}
		}
		data.More = left == 0
	}
	return p.render(ctx, "preview.html", data)
}

// fieldOf returns a node with its children, of which at most left are shown.
func fieldOf(name string, node *assets.ParsedNode, gateway string, left *int) field {
	f := field{Name: name, Value: node.Value, Long: node.Long}
	if node.CID != "" {
		f.Link = gateway + node.CID
	}
	for i, value := range node.Values {
		if *left == 0 {
			break
		}
		*left--
		f.Fields = append(f.Fields, fieldOf(node.Keys[i].Value, value, gateway, left))
	}
	return f
}
