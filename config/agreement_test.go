package config

import "testing"

func TestDigests(t *testing.T) {
	const oidc = "access.oidc: {issuer: 'https://id.test', client_id: c, groups: "
	digests := func(file string) map[string]string {
		c, err := loadFile(t, file)
		if err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		return c.Digests()
	}
	for _, c := range []struct{ a, b, differs string }{
		{"gateway.sites_domain: a.test", "", "gateway.sites_domain"},
		{"gateway.routing_api: false", "", "gateway.routing_api"},
		{"", "s3.buckets: on-ipfs", "s3.buckets (or its default)"},
		{"", "s3.buckets: private", ""},
		{"s3.buckets: private", "", ""},
		{"gateway.hosts: {a.test: website}", "gateway.hosts: {a.test: none}", "gateway.hosts"},
		{"gateway.hosts: {a.test: subdomain, b.test: none}", "gateway.hosts: {b.test: none, a.test: " +
			"{kind: subdomain, dnslink: true, paths: [/routing/v1, /ipns, /ipfs]}}", ""},
		{"gateway: {hosts: {}, denylists: []}", "", ""},
		{"s3.cors_origins: ['https://a.test', 'https://b.test']",
			"s3.cors_origins: ['https://b.test', 'https://a.test']", ""},
		{"gateway.public_url: https://a.test/", "gateway.public_url: https://a.test", ""},
		{"gateway.purge_url: https://u:secret@a.test?key=1", "gateway.purge_url: https://a.test", ""},
		{"gateway.denylists: ['https://u:secret@a.test']", "gateway.denylists: ['https://a.test']", ""},
		{oidc + "{g: add pin}, client_secret_file: /a}", oidc + "{g: pin add}, client_secret_file: /b}",
			""},
		{"gateway: {pinned_only: true, sites_domain: a.test}",
			"cluster: {edge: true, peers: ['a.test:9096'], secret_file: /a}", "gateway.sites_domain"},
	} {
		differs, others := "", digests(c.b)
		for setting, digest := range digests(c.a) {
			if other, reported := others[setting]; reported && other != digest {
				differs += setting
			}
		}
		if differs != c.differs {
			t.Errorf("%q and %q differ in %q, want %q", c.a, c.b, differs, c.differs)
		}
	}
	if _, compared := digests("")["s3.buckets"]; compared {
		t.Error("release 0.8 would compare s3.buckets, whose default differs there")
	}
	if got := digests("s3.region: private")["s3.region"]; got != "b14926703f95" {
		t.Errorf("the digest %s differs from that of other releases", got)
	}
}
