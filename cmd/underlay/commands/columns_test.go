package commands

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// Scripts split rows at spaces. Each field keeps its place, and new ones follow.
func TestColumnsForScripts(t *testing.T) {
	at := fmt.Sprintf(`"at":%q`, time.Now().Add(-90*time.Minute).Format(time.RFC3339))
	const anna, copies = `"by":"account 1","person":"anna"`, `"copies":{"min":2,"max":2}`
	const bucket = `{"name":"b","account":"cluster","kind":"private","objects":1,"bytes":2,` + copies +
		`,"readers":[{"who":"everybody","through":"policy","keys":["pub/*"]},{"who":"owner"}]}`
	name := `{"label":"shop","url":"http://shop",` + copies + `,"versions":[{"cid":"new",` + at + `,` +
		anna + `,"made_current":{` + at + `}},{"cid":"old",` + at + `,"by":"cluster"}]}`
	responses := map[string]string{
		"/access/directory": `[{"id":"account 1","name":"marketing"}]`,
		"/access/accounts":  `[{"id":"cluster","name":"cluster"}]`,
		"/buckets":          "[" + bucket + `,{"name":"c"}]`,
		"/buckets/b":        bucket,
		"/buckets/c": `{"name":"c","kind":"on-ipfs","unchosen":true,"objects":0,"bytes":0,` +
			`"readers":[{"who":"owner"}]}`,
		"/names":      "[" + name + "]",
		"/names/shop": name,
		"/history/names": `[{` + at + `,"did":"removed","title":"a","cid":"x"},` +
			`{` + at + `,"did":"removed","title":"b","cid":"y",` + anna + `}]`,
		"/audit": `{` + at + `,"account":"cluster","from":"::1","client":"::2","what":"a"}` + "\n" +
			`{` + at + `,"account":"account 1","credential":"user anna","from":"::1","what":"b"}` + "\n",
		"/access/usage": `[{"id":"a","name":"ann","pins":3,"bytes":7,"unmeasured":1,"file_bytes":2},` +
			`{"id":"b","name":"bob","pins":1,"unmeasured":1,"files_unmeasured":true}]`,
		"/deny": `[{"rule":"/ipns/a",` + at + `,"by":"cluster","reason":"spam"}]`,
	}
	for line, rows := range map[string][]string{
		"s3 ls": {"b cluster 1 2 B off 2 - private everybody by the policy (pub/*)",
			"c cluster 0 0 B off default - on-ipfs? only the owner"},
		"names ls": {"shop 1h ago cluster 2 2 http://shop"},
		"names history --versions shop": {"old 1h ago cluster",
			"new 1h ago marketing current published by anna; put live by the operator 1h ago"},
		"names history": {"1h ago cluster removed a x", "1h ago marketing removed b (by anna) y"},
		"audit":         {"1h ago cluster ::2 via ::1 a", "1h ago marketing ::1 b (by anna)"},
		"account ls":    {"cluster cluster - - none"},
		"account usage": {"ann a 3 1 at least 7 B 2 B", "bob b 1 1 unknown unknown"},
		"deny ls":       {"/ipns/a default 1h ago cluster spam"},
	} {
		stdout, stderr, _ := command(t, func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprint(w, responses[r.URL.Path])
		}, strings.Fields(line)...)
		got := make(map[string]bool)
		for row := range strings.Lines(stdout) {
			got[strings.Join(strings.Fields(row), " ")] = true
		}
		for _, want := range rows {
			if !got[want] {
				t.Errorf("%s: want the row %q in\n%s%s", line, want, stdout, stderr)
			}
		}
	}
}
