package itest

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// More directives for nginx, which matter for gateway keys.
const (
	// keepPrivate follows the documented rules, but ignores the lifetime of a successful response.
	keepPrivate = `proxy_ignore_headers Vary Cache-Control; proxy_cache_valid 200 1y;
		proxy_cache_bypass $other_format; proxy_no_cache $other_format;`
	// keepForEachKey is keepPrivate with a cache for each key in a header.
	keepForEachKey = keepPrivate + ` proxy_cache_key $server_port$request_uri$http_x_gateway_key;`
	// keepQueryKeys does not keep the response to a key in a header, and ignores the query.
	keepQueryKeys = keepPrivate + ` proxy_no_cache $http_x_gateway_key;
		proxy_cache_key $server_port$uri;`
	// keepBearers keeps only the response to a key in Authorization.
	keepBearers = keepPrivate + ` proxy_no_cache $http_x_gateway_key $arg_gatewayKey;`
	// ownLogin uses Authorization for itself.
	ownLogin = asDocumented + ` proxy_set_header Authorization "Basic YTpi";`
	// dropQueryKey and dropHeaderKey do not pass a key on.
	dropQueryKey  = asDocumented + ` if ($arg_gatewayKey) { set $args ""; }`
	dropHeaderKey = asDocumented + ` proxy_set_header X-Gateway-Key "";`
	// onWebsite leads to the host of a name.
	onWebsite = ` proxy_set_header Host shop.ipns.localhost;`
)

// keyCase is one run of "cdn check".
type keyCase struct {
	rules, key string // the key "valid" stands for a real one
	code       int
	want       string // a part of the output
}

// "cdn check" finds a cache that keeps the response to a key, and no fault in the documented rules.
func TestCDNCheckOfKeys(t *testing.T) {
	t.Parallel()
	const private, leak = "ok      keys: ", "FAILED  keys: after a request with "
	restricted := []keyCase{
		{asDocumented, "valid", 0, private},
		{asDocumented, "wrong", 1, "refuses the key"},
		{keepPrivate, "valid", 1, leak + "a key in the header"},
		{keepQueryKeys, "valid", 1, leak + "a key in the parameter"},
		{keepForEachKey, "valid", 1, "would work after its revocation"},
		{dropQueryKey, "valid", 1, "the same key works in the header"},
		{dropHeaderKey, "valid", 1, "passes the header X-Gateway-Key on"},
	}
	for settings, cases := range map[string][]keyCase{
		"without_key: everything": {{asDocumented, "valid", 0, "skipped keys: the host needs no key"}},
		"without_key: pins": append([]keyCase{
			{asDocumented, "", 0, "pass one with --key"},
			{keepBearers, "valid", 1, leak + "a key in the header Authorization"},
			{ownLogin, "valid", 0, private},
			{asDocumented + onWebsite, "valid", 0, "skipped keys: the host needs no key"},
		}, restricted...),
		"without_key: nothing": append([]keyCase{
			{asDocumented, "", 1, "pass one with --key"},
			{asDocumented + onWebsite, "valid", 0, private},
			{keepPrivate + onWebsite, "valid", 1, leak + "a key in the header"},
		}, restricted...),
		"without_key: nothing, allowed_addresses: [127.0.0.0/8]": {
			{asDocumented, "", 0, private},
			{keepPrivate, "", 1, leak + "a listed address"},
		},
	} {
		t.Run(settings, func(t *testing.T) { t.Parallel(); checkKeyCases(t, settings, cases) })
	}
}

// checkKeyCases runs the cases side by side, each through a port of one nginx.
func checkKeyCases(t *testing.T, settings string, cases []keyCase) {
	c := Start(t, "--peers", "1", "--config", settingsFile(t, "gateway: {"+settings+"}"))
	u, dir := c.shell(), t.TempDir()
	testkit.WriteTree(t, u.dir, map[string]string{"shop/index.html": "open",
		"shop/_headers": "/*\n Cache-Control: max-age=0, s-maxage=1\n"})
	u.must("publish", "shop")
	key := newGatewayKey(t, c.Peers[0], "check")
	config, listen := edgeCache(t, dir), make([]string, len(cases))
	for i, row := range cases {
		listen[i] = freeAddress(t)
		config += fmt.Sprintf("server { listen %s; location / { proxy_pass %s; %s } }\n", listen[i],
			c.Peers[0].Gateway, row.rules)
	}
	startNginx(t, dir, listen[len(cases)-1], config)
	if settings == "without_key: nothing" { // its first case has the documented rules
		expectKeyedRanges(t, "http://"+listen[0], key)
	}
	var results []func() output
	for i, row := range cases {
		results = append(results, u.start("cdn", "check", "http://"+listen[i],
			"--key="+strings.Replace(row.key, "valid", key, 1)))
	}
	for i, row := range cases {
		out := results[i]()
		if said := out.stdout + out.stderr; out.code != row.code || !strings.Contains(said, row.want) ||
			strings.Contains(said, key) {
			t.Errorf("with the key %q and %s\nexit code %d, want %d, %q and no key:\n%s", row.key,
				row.rules, out.code, row.code, row.want, said)
		}
	}
}

// keyedRangeRule translates the third cache rule of the manual into the variable $keyed_range. That
// has the header Range if the rule matches, and is empty otherwise.
func keyedRangeRule(t *testing.T) string {
	page := string(testkit.ReadFile(t, "../../docs/operate/cloudflare.md"))
	_, rule, found := strings.Cut(page, `any(http.request.headers["range"][*] ne "") and (`)
	if !found {
		t.Fatal("the manual has no cache rule for ranges")
	}
	rule, _, _ = strings.Cut(rule, "\n\n")
	var headers, queries string
	for _, m := range regexp.MustCompile(`headers\["(.+)"\]`).FindAllStringSubmatch(rule, -1) {
		headers += "$http_" + strings.ReplaceAll(m[1], "-", "_")
	}
	for _, m := range regexp.MustCompile(`query contains "(.+)"`).FindAllStringSubmatch(rule, -1) {
		queries += "~" + m[1] + " $http_range; "
	}
	return `map "` + headers + `" $range_by_header { ~. $http_range; }
		map $args $keyed_range { ` + queries + `default $range_by_header; }`
}

// expectKeyedRanges checks that the gateway sends only the range, wherever the request has its key.
func expectKeyedRanges(t *testing.T, edgeURL, key string) {
	for _, c := range []struct{ query, header, value string }{
		{"", "Authorization", "Bearer " + key},
		{"", "X-Gateway-Key", key},
		{"", "X-Pinata-Gateway-Token", key},
		{"", "X-Filebase-Gateway-Token", key},
		{"?gatewayKey=" + key, "Accept", "*/*"},
		{"?pinataGatewayToken=" + key, "Accept", "*/*"},
		{"?filebaseGatewayToken=" + key, "Accept", "*/*"},
	} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet,
			edgeURL+"/ipfs/"+InlineCID("0123456789")+c.query, nil)
		testkit.Must(t, err)
		req.Header.Set("Range", "bytes=2-3")
		req.Header.Set(c.header, c.value)
		resp, err := http.DefaultClient.Do(req)
		testkit.Must(t, err)
		body, err := ReadResponse(resp)
		if sent := resp.Header.Get("X-Origin-Status"); sent != "206" || string(body) != "23" {
			t.Errorf("%+v: the gateway has sent %s, and the visitor gets %q, %v", c, sent, body, err)
		}
	}
}
