package boottest

import (
	"testing"
)

const (
	domain    = "ipfs.example.org"
	authority = "https://10.0.0.9:14000/dir"
	// withDomain are the flags of init for HTTPS, with pebble on the laptop as the authority.
	withDomain = " --domain " + domain + " --gateway-acme-directory " + authority +
		" --gateway-acme-roots-file authority.pem"
	// makeAuthority creates the certificate of the authority's own API.
	makeAuthority = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc " +
		"-subj /CN=authority -addext subjectAltName=IP:10.0.0.9 -keyout authority.key -out authority.pem"
	// pebbleSettings make pebble validate its challenges on the real ports.
	pebbleSettings = `{"pebble": {"listenAddress": "10.0.0.9:14000", "httpPort": 80, "tlsPort": 443,
		"managementListenAddress": "10.0.0.9:15000", "certificate": "authority.pem",
		"privateKey": "authority.key"}}`
)

// TestInitWithDomain sets up HTTPS while the authority is down. Then the authority returns, and a
// further host serves the same certificate.
func TestInitWithDomain(t *testing.T) {
	hosts, laptop := installHosts(t, 2), bootLaptop(t)
	h := hosts[0]
	h.sh(noDropIns)
	h.fails("sudo underlay init --public-network=false --domain "+domain+" </dev/null",
		"--accept-terms")
	laptop.add("/etc/hosts", "10.0.0.1 "+domain)
	laptop.sh(makeAuthority + "\nscp authority.pem 10.0.0.1:")

	// An operator who loses patience during the drain learns that the peer is down.
	h.answering(networkQuestion, "n", "sudo underlay init")
	out := h.answering("stopping the peer", ctrlC, "trap : INT; sudo underlay init"+withDomain+"; :")
	shows(t, out, "the peer may stay stopped")
	out = h.sh("sudo underlay init" + withDomain)
	shows(t, out, "cluster of 1 member", domain+" has no certificate yet", "connection refused")
	lacks(t, out, "without TLS")
	shows(t, h.sh("sudo underlay status"), h.id)
	at, token := addressesIn(t, out), h.tokenBy(out)
	laptop.opensConsole(out, token, h.id)

	startAuthority(laptop)
	// The next try of its own would take minutes.
	h.sh("sudo underlay certs renew " + domain)
	laptop.await("curl -fsS "+at.gateway+"/readyz", "")
	if want := (addresses{"https://" + domain, "https://" + domain + ":9095"}); at != want {
		t.Errorf("got the addresses %v, want %v", at, want)
	}
	cid := laptop.use(at, token, "over HTTPS")
	laptop.answers(403, printed(t, out, `S3 +(https\S+)`))
	lacks(t, h.repeats("sudo underlay init"+withDomain), "warning")
	h.await("sudo underlay status >status\n! grep certificate status", "")

	serial := func(port string) string {
		return laptop.word("openssl s_client -connect " + domain + ":" + port +
			" </dev/null 2>/dev/null | openssl x509 -noout -serial")
	}
	first := serial("443")
	out = h.invites(hosts[1])
	lacks(t, out, "no certificate", "without TLS")
	laptop.sh("sudo sed -i 's/10.0.0.1 " + domain + "/10.0.0.2 " + domain + "/' /etc/hosts")
	laptop.reads(at.gateway, cid, "over HTTPS")
	laptop.use(addressesIn(t, out), token, "through the second host")
	for _, port := range []string{"443", "9095", "9098"} {
		if got := serial(port); got != first {
			t.Errorf("the second host has the certificate %s on port %s, want %s", got, port, first)
		}
	}

	// With the authority up, a new cluster has its certificate when init ends.
	h = hosts[1]
	h.sh(emptyData + "\nsudo rm -r /etc/underlay /etc/systemd/system/underlay.service.d\n" +
		"sudo systemctl daemon-reload\nscp 10.0.0.9:authority.pem .")
	out = h.sh("sudo underlay init --public-network=false" + withDomain)
	lacks(t, out, "warning")
	laptop.use(addressesIn(t, out), h.tokenBy(out), "at once")
}

// startAuthority runs pebble on a machine, whose curl then trusts only pebble's root.
func startAuthority(h host) {
	h.t.Helper()
	h.add("pebble.json", pebbleSettings)
	h.sh("sudo systemd-run --unit=pebble --same-dir -E PEBBLE_VA_NOSLEEP=1 pebble -config pebble.json")
	h.await("curl -fsS --cacert authority.pem -o root.pem https://10.0.0.9:15000/roots/0", "")
	h.sh("mkdir none\nprintf 'cacert = root.pem\\ncapath = none\\n' >.curlrc")
}
