package config

import (
	"slices"
	"strings"

	"github.com/underlay/underlay/internal/discover"
	"github.com/underlay/underlay/internal/kubernetes"
)

// Validate returns all faults at once. The error joins a *[Fault] for each and has one line per
// fault. If Load filled the Config, a line includes the source of the value.
func (c Config) Validate() error { return c.check().err() }

// check runs each value's check from the table, and then their combinations.
func (c Config) check() faults {
	var fs faults
	for _, s := range c.table() {
		s.check(&fs)
	}
	c.checkListeners(&fs)
	c.checkCombinations(&fs)
	c.Access.OIDC.check(&fs)
	c.checkReplication(&fs)
	c.Backup.place().check(&fs, c.DataDir)
	c.checkCold(&fs)
	fs.locate(c.sources)
	return fs
}

func (c Config) checkCombinations(fs *faults) {
	g := c.Gateway
	api := c.API
	cluster := c.Cluster
	searches := slices.ContainsFunc(cluster.Peers,
		func(place string) bool { return discover.KindOf(place) != "" })
	_, namesPod := kubernetes.ParsePod(c.Name)
	for _, rule := range []struct {
		broken           bool
		setting, problem string
	}{
		{g.RootRedirect != "" && g.LandingPage != "",
			"gateway.root_redirect", "cannot be set together with gateway.landing_page, which is at / too"},
		{g.TLSListen == "" && string(g.ACMEDirectory)+g.ACMEEmail+g.ACMERootsFile != "",
			"gateway.tls_listen", "must be set for the settings gateway.acme_*"},
		{g.TLSListen != "" && !strings.HasPrefix(string(g.ACMEDirectory), "https://"),
			"gateway.acme_directory", "must name a certificate authority for gateway.tls_listen, " +
				"such as https://acme-v02.api.letsencrypt.org/directory"},
		{g.PurgeTokenFile != "" && g.PurgeURL == "",
			"gateway.purge_token_file", "needs gateway.purge_url"},
		{(g.CloudflareZone == "") != (g.CloudflareTokenFile == ""),
			"gateway.cloudflare_token_file", "and gateway.cloudflare_zone must be set together"},
		{g.CloudflareZone != "" && g.CloudflareURL == "",
			"gateway.cloudflare_url", "must be set with gateway.cloudflare_zone"},
		{api.AdminToken != "" && api.AdminTokenFile != "",
			"api.admin_token_file", "cannot be set together with api.admin_token"},
		{(api.TLSCert == "") != (api.TLSKey == ""),
			"api.tls_key", "and api.tls_cert must be set together"},
		{api.TLSClientCA != "" && !api.HasTLS(),
			"api.tls_client_ca", "needs api.tls_cert and api.tls_key, or api.tls_automatic"},
		{api.TLSAutomatic && api.TLSCert != "",
			"api.tls_automatic", "cannot be set together with api.tls_cert"},
		{api.TLSAutomatic && g.TLSListen == "",
			"api.tls_automatic", "needs gateway.tls_listen and gateway.acme_directory"},
		{cluster.Secret != "" && cluster.SecretFile != "",
			"cluster.secret_file", "cannot be set together with cluster.secret"},
		{cluster.BootstrapExpect == 0 && searches,
			"cluster.bootstrap_expect", "must be the number of first members of a new cluster, " +
				"because cluster.peers are not all host:port"},
		{(cluster.BootstrapExpect > 1 || cluster.BootstrapExpect == -1) && len(cluster.Peers) == 0,
			"cluster.bootstrap_expect", "needs cluster.peers to find the others"},
		{c.Cloud == "kubernetes" && !namesPod,
			"name", "must be the name of a pod of a StatefulSet, such as underlay-0, for cloud: kubernetes"},
		{c.Cloud == "kubernetes" && cluster.BootstrapExpect == 0,
			"cluster.bootstrap_expect", "must be set for cloud: kubernetes"},
		{cluster.Edge && len(cluster.Peers) == 0,
			"cluster.edge", "needs cluster.peers to find the members that hold the pins"},
		{c.Mirror.Part != "" && !c.IsVolunteer(),
			"mirror.part", "needs mirror.source"},
	} {
		if rule.broken {
			fs.note(rule.setting, rule.problem)
		}
	}
}

func (o OIDC) check(fs *faults) {
	const at = "access.oidc."
	if o.Issuer == "" {
		if o.ClientID != "" || o.ClientSecretFile != "" || len(o.RequestScopes)+len(o.Groups) > 0 {
			fs.add(at+"issuer", "must be set for the other settings of access.oidc")
		}
		return
	}
	if u := secureURL(o.Issuer); u == nil || u.User != nil {
		fs.add(at+"issuer", "must be a URL such as https://accounts.example.org")
	}
	for _, need := range []struct {
		name    string
		missing bool
	}{{"client_id", o.ClientID == ""}, {"client_secret_file", o.ClientSecretFile == ""},
		{"groups_claim", o.GroupsClaim == ""}, {"groups", len(o.Groups) == 0}} {
		if need.missing {
			fs.add(at+need.name, "must be set with access.oidc.issuer")
		}
	}
}

// oauthScope checks the syntax of a scope, as in section 3.3 of RFC 6749.
func oauthScope(scope string) string {
	illegal := func(c rune) bool { return c <= ' ' || c > '~' || c == '"' || c == '\\' }
	return unless(scope != "" && !strings.ContainsFunc(scope, illegal),
		"must be one scope, such as groups; separate several with commas")
}

func (c Config) checkReplication(fs *faults) {
	switch lowest, highest := c.Cluster.ReplicationMin, c.Cluster.ReplicationMax; {
	case min(lowest, highest) < -1 || lowest == 0 || highest == 0: // checkCopies reports these
	case (lowest == -1) != (highest == -1):
		fs.add("cluster.replication_min", "and cluster.replication_max must both be -1 or both be "+
			"above 0, are %d and %d", lowest, highest)
	case lowest > highest:
		fs.add("cluster.replication_min", "must not exceed cluster.replication_max, is %d and that is %d",
			lowest, highest)
	}
}
