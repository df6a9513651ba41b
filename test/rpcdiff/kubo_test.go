package rpcdiff

import (
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/underlay/underlay/test/stock"
	"github.com/underlay/underlay/test/testkit"
)

// networkSections are the sections of kubo's configuration that concern the network. The plain kubo
// gets those of our nodes and keeps its defaults for everything else.
var networkSections = []string{"AutoConf", "AutoNAT", "AutoTLS", "Bootstrap", "DNS", "Discovery",
	"HTTPRetrieval", "Ipns", "Provide", "Routing", "Swarm"}

const emptyDirectory = "QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn"

// kuboTarget runs a plain kubo daemon on loopback until the test ends. Its network sections come
// from like, the configuration of one of our nodes, and settings are added.
func kuboTarget(t *testing.T, like, settings map[string]any) *target {
	t.Helper()
	tg, _ := kuboHost(t, like, settings)
	return tg
}

// kuboHost is kuboTarget for a test that restarts the daemon.
func kuboHost(t *testing.T, like, settings map[string]any) (*target, *stock.Host) {
	t.Helper()
	h := stock.New(t, 1).Hosts[0]
	h.InitKubo()
	h.IPFS("pin", "rm", emptyDirectory) // init makes this pin, but both sides must begin without pins
	configureKubo(t, filepath.Join(h.Repo(), "config"), like, settings)
	h.StartKubo()
	h.AwaitKubo()
	tg := &target{name: "kubo", front: newTurns(h.RPC()), repo: h.Repo()}
	tg.addNode(t, h.RPC(), h.Repo())
	return tg, h
}

func configureKubo(t *testing.T, file string, like, settings map[string]any) {
	t.Helper()
	conf := readConfig(t, file)
	for _, section := range networkSections {
		conf[section] = like[section]
	}
	for section, values := range settings {
		for name, value := range values.(map[string]any) {
			conf[section].(map[string]any)[name] = value
		}
	}
	raw, err := json.Marshal(conf)
	if err != nil {
		t.Fatal(err)
	}
	testkit.WriteFile(t, file, raw)
}

// readConfig reads kubo's configuration file.
func readConfig(t *testing.T, file string) map[string]any {
	t.Helper()
	raw := testkit.ReadFile(t, file)
	var conf map[string]any
	if err := json.Unmarshal(raw, &conf); err != nil {
		t.Fatalf("decode %s: %v", file, err)
	}
	return conf
}
