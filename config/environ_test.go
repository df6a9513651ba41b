package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestUnknownVariables(t *testing.T) {
	got, err := CheckVariables([]string{
		"HOME=/", "UNDERLAY_CLUSTER_PEERS=a:1", "UNDERLAY_CONFIG=f", "UNDERLAY_TOKEN=secret",
		"UNDERLAY_SOMETHING_ELSE=secret", "UNDERLAY_ADMIN_TOKEN=secret",
	}, "UNDERLAY_TOKEN")
	want := []string{
		"environment variable UNDERLAY_ADMIN_TOKEN is not a setting and has no effect, did you mean " +
			"UNDERLAY_API_ADMIN_TOKEN?",
		"environment variable UNDERLAY_SOMETHING_ELSE is not a setting and has no effect",
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v\nwant %q", got, err, want)
	}
}

func TestMisspelledVariablesAreRefused(t *testing.T) {
	for name, meant := range map[string]string{"PUBLIC_NETWROK": "PUBLIC_NETWORK",
		"PUBLICNETWORK": "PUBLIC_NETWORK", "public_network": "PUBLIC_NETWORK",
		"CLUSTER_PEER": "CLUSTER_PEERS", "API_REQUIRE_TOKENS": "API_REQUIRE_TOKEN",
	} {
		_, err := CheckVariables([]string{"UNDERLAY_" + name + "=false"})
		if !strings.Contains(fmt.Sprint(err), "to UNDERLAY_"+meant+",") {
			t.Errorf("%s: got %v, want %s", name, err, meant)
		}
	}
}

func TestForeignVariablesStopNoPeer(t *testing.T) {
	var kubernetes, others []string
	for _, service := range []string{"", "API_", "GATEWAY_", "S3_", "PEERS_", "CLUSTER_"} {
		for name := range strings.FieldsSeq("SERVICE_HOST SERVICE_PORT SERVICE_PORT_API PORT " +
			"PORT_8080_TCP PORT_8080_TCP_ADDR PORT_4001_UDP_PROTO") {
			kubernetes = append(kubernetes, "UNDERLAY_"+service+name+"=1")
		}
		// Docker's links add these.
		others = append(others, service+"NAME", service+"ENV_UNDERLAY_GATEWAY_CLOUDFLARE_TOKEN_FILE")
	}
	if warnings, err := CheckVariables(kubernetes); err != nil || len(warnings) > 0 {
		t.Errorf("the variables of Kubernetes: %q, %v", warnings, err)
	}
	// These belong to applications, installers and tests.
	others = append(others, strings.Fields("API_KEY API_TOKEN API_URL DOMAIN GATEWAY_URL S3_SECRET "+
		"VERSION ROOT SOURCE_TOKEN BOOT_IMAGE FAULT_TIME COLD_MIB PSA_SPEC SEED")...)
	for _, name := range others {
		if _, err := CheckVariables([]string{"UNDERLAY_" + name + "=1"}); err != nil {
			t.Error(err)
		}
	}
}
