package gateway

import (
	"testing"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
)

func TestChoiceOfAFormat(t *testing.T) {
	s := newShop(t)
	block := func(codec uint64, data string) string {
		id, err := cid.V1Builder{Codec: codec, MhType: multihash.SHA2_256}.Sum([]byte(data))
		if err != nil {
			t.Fatal(err)
		}
		b, err := blocks.NewBlockWithCid([]byte(data), id)
		if err == nil {
			err = s.node.Blocks.AddBlock(t.Context(), b)
		}
		if err != nil {
			t.Fatal(err)
		}
		return "127.0.0.1/ipfs/" + id.String()
	}
	cbor, json := block(cid.DagCBOR, "\xa1\x61a\x01"), block(cid.DagJSON, `{"a":1}`)
	site := "127.0.0.1/ipfs/" + s.publish(t, folder(texts("index.html d/a.txt")), version{})
	const ipld = "application/vnd.ipld."
	for _, c := range []struct{ address, accept, want string }{
		{cbor, "application/json, text/plain, */*", "Type: " + ipld + "dag-cbor"},
		{cbor, "application/json, " + ipld + "dag-cbor", "Type: " + ipld + "dag-cbor"},
		{cbor, ipld + "dag-json, application/*", "Type: " + ipld + "dag-cbor"},
		{json, "application/cbor, */*", "Type: " + ipld + "dag-json"},
		{json, "application/json, */*", "Type: application/json"},
		{site + "/d/a.txt", ipld + "dag-json, */*", "<d/a.txt>"},
		{cbor, "application/json", "406 Not"},
		{cbor, "application/json, */*;q=0", "406 Not"},
		{cbor + "?format=json", "application/json, */*", "406 Not"},
		{cbor + "?format=dag-json", "*/*", "406 Not"},

		{site + "/d/a.txt?format=CAR", "", "Type: " + ipld + "car"},
		{"shop.test/d/a.txt?format=Raw", "", "Type: " + ipld + "raw"},
		{site + "/d/a.txt", "Application/Vnd.IPLD.Car", "Type: " + ipld + "car"},
		{site + "/d/a.txt?format=carv2", "", "400 Bad"},
		{site + "/d/a.txt?format=dag_json", "", "400 Bad"},
		{site + "/d/a.txt?format=" + ipld + "car", "", "400 Bad"},
		{site + "/d/?format=zip", "", "400 Bad"},
		{cbor + "?format=yaml", "", "400 Bad"},
		{site + "/?format=rss", "", "<index.html>"},
		{"shop.test/?format=rss", "", "<index.html>"},
		{site + "/d/a.txt?format=webp", "", "<d/a.txt>"},
	} {
		s.expectWith(t, []string{"Accept", c.accept}, c.address, c.want)
	}
}
