package pinlist

import (
	"strings"
	"testing"
)

// ofArchives has lists that their readers cannot edit, and files that are mistaken for lists.
func ofArchives() map[string]shape {
	const (
		oldAsV1 = "bafybeihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku"
		piece   = "baga6ea4seaqao7s73y24kcutaosvacpdjgfe5pw76ooefnyqw4ynr3d2y6x2mpq"
		page    = `{"rows":[{"cid":"@a"}],`
	)
	return map[string]shape{
		"YAML 1.2": {"%YAML 1.2\n---\n# x\n\nn:\n  ipns:\n  ipfs: https://h.example/ipfs/@a",
			"@a n/ipfs"},
		"YAML 1.2, joined": {"# a\n%YAML  1.2 # b\n\n---\n- @a\n...\n%YAML 1.2\n---\n- @b", "@a|@b"},
		"YAML 2":           {"%YAML 2.0\n---\n- @a", "error: incompatible"},

		"names as keys": {`{"x":"@a","\ud83c\udf0d":"ipfs:\/\/@b","z":["@c"]}`, "@a x|@b 🌍|@c z"},
		"names with fields": {`{"x":{"cid":"@a","mode":"direct","name":null},"id":{"cid":{"/":"@b"}}}`,
			"@a x direct|@b id"},
		"names in groups": {`{"x":{"year":2020,"ipfs":"@a"}}`, "@a x/ipfs|note: list: year"},
		"names with counts": {`{"x":{"ipfs":"@a","count":9,"page_count":9},"y":"@b"}`,
			"@a x/ipfs|@b y|note: list: count"},
		"wrapped page":     {`{"x":{"y":["@a"],"total":2}}`, "@a x/y|error: only 1 of 2"},
		"names with links": {`{"x":{"/":"@a"}}`, "@a x"},
		"names, fenced":    {"```json\n{\"x\":\"@a\"}\n```\n", "@a x"},
		"CIDs as keys":     {`{"@a":"x","@b":{}}`, "@a x|@b"},
		"name without CID": {`{"x":"@a","status":404}`, `fault: "status" lists no CID`},
		"names of peers":   {`{"peers":["@old"]}`, "fault: no field cid"},
		"error with a CID": {`{"reason":"@a was not found"}`, "fault: no field cid"},
		"error with path":  {`{"error":{"code":404,"path":"/ipfs/@a"}}`, "fault: no field cid"},
		"no members":       {`{}`, "fault: no field cid"},
		"slips among pins": {`{"cdi":"@a"}{"cid":"@b"}{"cdi":"@c"}`,
			"fault: no field|@b|fault: no field"},

		"web page": {"\n<!DOCTYPE html>\n<style>\na {\n}\n</style>", "error: is a web page"},
		"web page, XHTML": {"<?xml version=\"1.0\"?><!-- x -->\n<html>@a</html>",
			"error: is a web page"},
		"web page of CIDs": {"<html>\n<pre>\n@a", "fault: is a web page|@a"},
		"HTML in Markdown": {"<h1>Pins</h1>\n|cid|name|\n|@a|x|", "@a x|note: above the header"},
		"angle brackets":   {"<ipfs://@a>", "@a"},

		"second column": {"cid,thumb,hash\n@a,,\n@a,@b,@c",
			`@a|@a|note: CIDs in "hash", "thumb" are ignored|note: list: thumb`},
		"second field": {`{"cid":"@a","x":["@b"],"y":{"/":"@c"},"z":{"cid":"@old"},"meta":"ipfs://@c"}`,
			`@a|note: CIDs in "meta", "x", "y", "z" are|note: list: x`},
		"second member": {`{"x":{"cid":"@a"},"y":"@b"}`, `@a|note: CIDs in "y" are`},
		"third column":  {"@a\tx\t@b", "fault: a header|note: CIDs in a column without a label are"},
		"same content": {"cid,v1,url,index\n@old," + oldAsV1 + ",ipfs://@old,/ipfs/@b/x",
			"@old|note: list: v1"},
		"no content": {"cid,Peer ID,ipns,requestid,reference,x,y,z\n" +
			"@a,@old,@old,@b,@b,@key,@car," + piece, "@a|note: list: Peer ID"},
		"versions":         {"cid,before,after\n@a,,@b\n@b,@a,", "@a|@b|note: list: after"},
		"latest version":   {page + `"latest":"@a"}`, "@a"},
		"deleted with CID": {"cid,x,deleted\n@a,@b,true", "note: deleted|note: list: x"},

		"next URL":      {page + `"next_page_url":"/?page=2"}`, "@a|error: value in next_page_url"},
		"has next page": {page + `"info":{"hasNextPage":true}}`, "@a|error: value in info.hasNextPage"},
		"first of two":  {page + `"totalPages":2}`, "@a|error: has 1 of 2 pages"},
		"both pages":    {page + `"totalPages":2}` + page + `"totalPages":2}`, "@a|@a"},
		"last page":     {page + `"has_more":false,"cursor":"@b"}`, "@a"},
		"next page 0":   {page + `"next_page":0}`, "@a"},
	}
}

// packedFiles has the beginnings of binary files, with a part of their error.
func packedFiles() map[string]string {
	return map[string]string{"\x1f\x8b\x08": "compressed", "PK\x03\x04\x00": "compressed",
		"\x28\xb5\x2f\xfd": "compressed", "\xfd7zXZ\x00": "compressed", "BZh91AY&SY\xff": "compressed",
		"7z\xbc\xaf": "compressed", "PK\x03\x04\x00xl/": "a spreadsheet"}
}

func TestPackedFilesAreNamed(t *testing.T) {
	for file, want := range packedFiles() {
		if got := summary(strings.NewReader(file)); !matches(got, "error: the file is "+want) {
			t.Errorf("%q: got %q, want %q", file, got, want)
		}
	}
}

func TestLimitOfNamesAsKeys(t *testing.T) {
	list := expand(`{"x":["@a"` + strings.Repeat(",1", yamlValues) + "]}")
	if got := summary(strings.NewReader(list)); !matches(got, "fault: at most 16 MiB") {
		t.Errorf("got %.300q", got)
	}
}
