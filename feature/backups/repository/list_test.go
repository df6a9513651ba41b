package repository

import (
	"crypto/sha256"
	"reflect"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/test/fuzztest"
)

func samplePack() openPack {
	leaf, parent := merkledag.NewRawNode([]byte("leaf")), merkledag.NodeWithData(nil)
	_ = parent.AddNodeLink("leaf", leaf) // a raw node has a size
	p := newPack(nil)
	p.add(parent.Cid(), parent.RawData(), []cid.Cid{leaf.Cid()})
	p.add(leaf.Cid(), leaf.RawData(), nil)
	return p
}

func TestAListCanBeRebuiltFromItsPack(t *testing.T) {
	p := samplePack()
	decoded, err := decodeList(p.list().encode())
	if want := p.list(); err != nil || !reflect.DeepEqual(decoded, want) ||
		!reflect.DeepEqual(scanPack(p.data), want) {
		t.Errorf("decoded %v, %v; scanned %v; want %v", decoded, err, scanPack(p.data), want)
	}
}

func insidePack(t *testing.T, l packList) {
	for _, e := range l.entries {
		if int64(e.offset)+int64(e.length) > l.size {
			t.Fatalf("%+v is outside a pack of %d bytes", e, l.size)
		}
	}
}

func FuzzList(f *testing.F) {
	p := samplePack()
	encoded := p.list().encode()
	fuzztest.Add(f, encoded[:len(encoded)-sha256.Size])
	f.Fuzz(func(t *testing.T, data []byte) {
		sum := sha256.Sum256(data)
		l, err := decodeList(append(data[:len(data):len(data)], sum[:]...))
		if err != nil {
			return
		}
		insidePack(t, l)
		if again, err := decodeList(l.encode()); err != nil || !reflect.DeepEqual(again, l) {
			t.Fatalf("%v became %v, %v", l, again, err)
		}
	})
}

func FuzzPack(f *testing.F) {
	fuzztest.Add(f, samplePack().data)
	f.Fuzz(func(t *testing.T, data []byte) { insidePack(t, scanPack(data)) })
}
