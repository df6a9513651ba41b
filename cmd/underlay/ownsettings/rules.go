package ownsettings

import (
	"fmt"

	"github.com/underlay/underlay/config"
)

// rulesFor returns the settings that aws-boot has written, with the limits for the operator's own.
func rulesFor(written []byte) config.Base {
	reserved := make(map[string]string)
	for reason, paths := range map[string][]string{
		"is fixed by the stack's balancers and security groups": {"gateway.listen", "api.listen",
			"api.rest_listen", "psa.listen", "s3.listen", "cluster.listen", "cluster.announce",
			"gateway.trusted_headers", "ipfs.Addresses.Swarm"},
		"is fixed by the stack's machines and volumes": {"name", "data_dir", "cloud", "drain_delay",
			"shutdown_timeout", "cluster.peers", "cluster.bootstrap_expect", "cluster.genesis",
			"cluster.slot", "cluster.edge"},
		"is replaced by the stack's parameter CertificateArn": {"gateway.tls_listen",
			"gateway.acme_directory", "gateway.acme_email", "gateway.acme_roots_file"},
		"is replaced by the stack's parameter ApiCertificateArn": {"api.tls_cert", "api.tls_key",
			"api.tls_client_ca", "api.tls_automatic"},
		"comes from the stack's parameter AdminTokenParameter": {"api.admin_token",
			"api.admin_token_file", "api.trust_network"},
		"comes from the stack's parameter MetricsTokenParameter": {"api.metrics_token_file"},
		"comes from the stack's parameter SecretParameter": {"cluster.secret",
			"cluster.secret_file"},
		"comes from the stack's parameter Copies": {"cluster.replication_min",
			"cluster.replication_max"},
	} {
		for _, path := range paths {
			reserved[path] = reason
		}
	}
	return config.Base{
		Document: config.Document{Name: "the stack's settings", Text: written},
		Reserved: reserved,
		Defaults: []string{"gateway.public_url", "s3.public_url"},
	}
}

// exampleBase returns a sample of the settings that aws-boot writes for these stack parameters. The
// operator's settings are checked against it, so it omits the settings that cannot affect them.
func exampleBase(parameters map[string]string) []byte {
	text := []byte("name: example\ndata_dir: /var/lib/underlay\ns3.listen: 127.0.0.1:9098\n" +
		"cluster.tags: {zone: of-the-machine}\n")
	if name := parameters["GatewayName"]; name != "" {
		text = fmt.Appendf(text, "gateway.hosts: {%q: %q}\n", name, parameters["GatewayKind"])
	}
	if to := parameters["BackupTo"]; to != "" {
		text = fmt.Appendf(text, "backup.to: %q\n", to)
	}
	return text
}
