package rpcdiff

import (
	"path/filepath"
	"slices"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/test/apidiff"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

// settings returns the settings that both sides get beyond their defaults: CORS headers, a suffix
// for the answer of id, and the parts of kubo that are off by default.
func settings() map[string]any {
	return map[string]any{
		"API": map[string]any{"HTTPHeaders": map[string]any{
			"Access-Control-Allow-Origin":  []any{"https://app.example"},
			"Access-Control-Allow-Methods": []any{"PUT", "POST"},
			"X-Custom":                     []any{"one", "two"},
		}},
		"Experimental": map[string]any{"FilestoreEnabled": true, "UrlstoreEnabled": true,
			"Libp2pStreamMounting": true},
		"Pubsub":  map[string]any{"Enabled": true},
		"Version": map[string]any{"AgentSuffix": "compared"},
	}
}

// cases returns all cases in the order in which they run.
func cases() []testCase {
	return slices.Concat(
		// First, while the configuration is unchanged.
		safetyCases(), requestCases(), globalCases(), globalLimitCases(), configCases(),
		settingsCases(), listCases(),
		addCases(), addNameCases(), addFormatCases(), addPinCases(),
		pinCases(), pinKindCases(), pinListCases(), pinUpdateCases(), pinRemoteCases(),
		blockCases(), dagCases(), importCases(), objectCases(), readCases(),
		filesCases(), filesWriteCases(), filesTreeCases(), filesStateCases(),
		keyCases(), keyImportCases(), nameCases(), namePutCases(), storedRecordCases(),
		offlineCases(),
		cidCases(), nodeCases(), networkCases(),
		repoCases(), // collects the garbage of the cases above
		refusedCases(),
		[]testCase{{"shutdown", []step{rpc("shutdown")}}}, // last, because kubo stops
	)
}

// TestRPC runs one case after the other, each against all targets at the same time. nginx changes
// only the transport, so its target gets the cases up to the first uploads, and the workflows.
func TestRPC(t *testing.T) {
	kubo, ours := startTargets(t)
	known := differences()
	firstWithoutLB := addNameCases()[0].name
	behindLB := ours[len(ours)-1]
	for _, c := range cases() {
		if c.name == "shutdown" {
			t.Run("workflows", func(t *testing.T) { checkWorkflows(t, kubo, behindLB) })
		}
		if c.name == firstWithoutLB {
			ours = slices.DeleteFunc(ours, func(tg *target) bool { return tg.name == throughLB })
		}
		t.Run(c.name, func(t *testing.T) {
			check(t, c, kubo, ours, known)
		})
	}
}

// check runs a case against all targets, and reports the differences from kubo.
func check(t *testing.T, c testCase, kubo *target, ours []*target, known []apidiff.Difference) {
	t.Helper()
	var names, labels []string
	targets := append([]*target{kubo}, ours...)
	for _, tg := range targets {
		names = append(names, tg.name)
	}
	for _, s := range c.steps {
		labels = append(labels, s.label)
	}
	answers := apidiff.PlayAll(t, names, labels, func(i int) ([]apidiff.Response, error) {
		return play(t.Context(), targets[i], c)
	})
	var found []apidiff.Mismatch
	for i, tg := range ours {
		found = append(found, apidiff.Compare(tg.name, c.name, labels, tg.visible(answers[0]),
			tg.visible(answers[i+1]))...)
	}
	apidiff.Report(t, known, c.name, found)
}

// The clusters that are compared with kubo.
const (
	onePeer    = "one peer"
	threePeers = "three peers" // which get the requests of a case in turn
	throughLB  = "nginx"       // three peers behind nginx
)

// startTargets starts a plain kubo and our three clusters.
func startTargets(t *testing.T) (kubo *target, ours []*target) {
	t.Helper()
	file := settingsFile(t, settings())
	one := itest.Start(t, "--config", file, "--peers", "1")
	three := itest.Start(t, "--config", file)
	behind := itest.Start(t, "--config", file)
	lb := behind.Balance()
	var bases []string
	for _, p := range three.Peers {
		bases = append(bases, p.API)
	}
	kubo = kuboTarget(t, readConfig(t, filepath.Join(nodeRepo(one, one.Peers[0]), "config")),
		settings())
	return kubo, []*target{
		peersTarget(t, onePeer, one, newTurns(one.Peers[0].API)),
		peersTarget(t, threePeers, three, newTurns(bases...)),
		peersTarget(t, throughLB, behind, nginxFront{newTurns(lb.API)}),
	}
}

// settingsFile writes a settings file for our peers with the given ipfs section.
func settingsFile(t *testing.T, ipfs map[string]any) string {
	t.Helper()
	raw, err := yaml.Marshal(map[string]any{"ipfs": ipfs,
		"api": map[string]any{"dial_networks": []string{"127.0.0.1"}}})
	if err != nil {
		t.Fatal(err)
	}
	return testkit.TempFile(t, "settings.yaml", raw)
}
