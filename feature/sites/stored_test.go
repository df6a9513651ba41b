package sites

import (
	"encoding/json"
	"testing"

	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/feature/sites/domains"
	"github.com/underlay/underlay/test/testkit"
)

// reencode checks that a stored value is encoded again as it was, and returns it.
func reencode[T any](t *testing.T, codec records.Codec[T], stored string) T {
	t.Helper()
	value, err := codec.Decode([]byte(stored))
	testkit.Must(t, err)
	again, err := codec.Encode(value)
	if err != nil || string(again) != stored {
		t.Errorf("encoded as\n%s, %v, want\n%s", again, err, stored)
	}
	return value
}

func checkJSON(t *testing.T, value any, want string) {
	t.Helper()
	got, err := json.Marshal(value)
	if err != nil || string(got) != want {
		t.Errorf("the API shows\n%s, %v, want\n%s", got, err, want)
	}
}

// The records of names are those of earlier releases, and the API shows all their fields.
func TestStoredNames(t *testing.T) {
	const (
		at      = `"at":"2026-03-01T10:00:00.123Z"`
		hosts   = `"hosts":["shop.test"],"former":["price-list"],`
		preview = `{"cid":"bafyc",` + at + `,"preview":true,"label":"preview-abc"`
		rest    = `},{"cid":"bafyb",` + at + `,"by":"alice","file":"a\u0026b.pdf","denied":true},` +
			`{"cid":"bafya","path":"/ipfs/bafya/docs","at":"0001-01-01T00:00:00Z","undone":true}],` +
			`"keep":3,"keep_for":7776000000000000,"gone":{` + at + `,"by":"bob"},` +
			`"warnings":[{"file":"_headers","line":2,"text":"no colon"},{"file":"_redirects","text":"x"}]}`
		plain = `"versions":[{"cid":"","path":"/ipns/example.test",` + at + `}]}`
	)
	s := newSites(dependencies{Domains: domains.New(domains.Options{
		Settings: domains.Settings{Gateway: "https://gateway.test", Sites: "sites.test"}})})
	for _, c := range []struct{ stored, public string }{
		{
			`{"version":1,"label":"prices","title":"Prices",` + hosts + `"versions":[` + preview + rest,
			`{"label":"prices","title":"Prices","ipns":"k51","account":"alice",` +
				`"gateway":"https://gateway.test","url":"https://prices.sites.test/",` + hosts +
				`"versions":[` + preview + `,"url":"https://preview-abc.sites.test/"` + rest,
		},
		{
			`{"version":1,"label":"self","plain":true,` + plain,
			`{"label":"self","ipns":"k51","account":"alice","plain":true,` +
				`"gateway":"https://gateway.test",` + plain,
		},
	} {
		n := reencode(t, s.published.Codec, c.stored)
		n.IPNS = "k51"
		n.Account = "alice"
		checkJSON(t, s.publicName(n), c.public)
		if again := s.published.Put("k51", n).Value; string(again.Data) != c.stored {
			t.Errorf("the key's name or owner is stored: %s", again.Data)
		}
	}
}

// Editors and restored versions keep their stored form.
func TestStoredEditorsAndRestores(t *testing.T) {
	const may, june = `"at":"2026-05-01T10:00:00Z"`, `"at":"2026-06-01T10:00:00Z"`
	n := reencode(t, newSites(dependencies{}).published.Codec, `{"version":1,"label":"a","versions":[`+
		`{"cid":"bafya",`+june+`,"by":"team","person":"ben","restored":true,"first":{`+may+
		`,"by":"anna"}}],"spa":true,"editors":[{"account":"team","tenure":"5f0c"}]}`)
	checkJSON(t, publicVersion(n.Current()),
		`{"cid":"bafya",`+may+`,"by":"anna","made_current":{`+june+`,"by":"team","person":"ben"}}`)
}

// The entries of the history are those of earlier releases, and the API shows all their fields.
func TestStoredHistory(t *testing.T) {
	const at = `"at":"2026-03-01T10:00:00.123Z",`
	s := newSites(dependencies{})
	for _, fields := range []string{
		`"did":"previewed","title":"a","ipns":"k51","cid":"bafya","credential":"token 1"}`,
		`"did":"shared","title":"a","ipns":"k51","undo":{"unshare":"bob"},"person":"al","editor":"bob"}`,
		`"did":"replaced","title":"a","ipns":"k51","undo":{"share":"bob","spa":false},` +
			`"files":{"did":"moved","path":"a","to":"b/a","more":1}}`,
		`"did":"removed","title":"Prices","ipns":"k51"}`,
		`"by":"bob","did":"replaced","title":"Prices","ipns":"k51","account":"alice","cid":"bafyb",` +
			`"undo":{"over":"bafyb","return":"bafya"}}`,
		`"did":"published","title":"a","ipns":"k51","cid":"bafya","undo":{"over":"bafya","gone":true}}`,
		`"did":"renamed","title":"B","ipns":"k51","was":"A","undo":{"label":"a","title":"A"}}`,
		`"did":"handed over","title":"a","ipns":"k51","account":"bob","undo":{"account":"cluster"}}`,
		`"did":"changed the settings of","title":"a","ipns":"k51","undo":{"hosts":[]}}`,
		`"did":"took down","title":"a","ipns":"k51","undo":{"gone":false}}`,
		`"did":"brought back","title":"a","ipns":"k51","undo":{"gone":true,"content":true}}`,
	} {
		entry := reencode(t, s.history.Codec, `{"version":1,`+at+fields)
		checkJSON(t, publicChange(entry), `{`+at+fields)
	}
}
