package deploy

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/test/testkit"
)

// This file checks the Helm chart without a cluster. Package test/kubetest runs it.

const (
	chart = "deploy/kubernetes"
	// allValues turns on every optional part of the chart.
	allValues = "peers=4,copies=3,existingSecret=own,image.pullSecret=pull,volume.class=fast," +
		"backup.to=s3://bucket/prefix,backup.endpoint=https://s3.test,backup.existingSecret=bucket," +
		"cold.place=s3://cold/prefix,cold.max=8TB,cold.endpoint=https://c.test,cold.existingSecret=c," +
		"ingress.enabled=true,ingress.hosts={a.test,*.a.test},ingress.tlsSecret=tls," +
		"ingress.className=nginx,swarm.enabled=true,swarm.domain=peers.test," +
		"serviceMonitor.enabled=true,serviceMonitor.labels.release=prometheus"
)

func helm(t *testing.T) string { return tool(t, "helm", "conda-forge has kubernetes-helm") }

// chartObject has the parts of a Kubernetes object that the tests read.
type chartObject struct {
	Kind     string
	Metadata struct {
		Name        string
		Annotations map[string]string
	}
	Spec struct {
		Selector map[string]any
		Ports    []struct{ Port int }
		Template struct {
			Metadata struct{ Annotations map[string]string }
			Spec     struct {
				Containers []struct {
					Image string
					Env   []struct{ Name, Value string }
				}
				Rest map[string]any `yaml:",inline"`
			}
		}
	}
}

// renderChart returns the objects of a chart by KIND/NAME.
func renderChart(t *testing.T, args ...string) map[string]chartObject {
	t.Helper()
	rendered := run(t, helm(t), append([]string{"template", "underlay"}, args...)...)
	objects := make(map[string]chartObject)
	for documents := yaml.NewDecoder(strings.NewReader(rendered)); ; {
		var o chartObject
		err := documents.Decode(&o)
		if errors.Is(err, io.EOF) {
			return objects
		}
		if err != nil {
			t.Fatal(err)
		}
		objects[o.Kind+"/"+o.Metadata.Name] = o
	}
}

// podSettings loads the settings of the first pod, on a node without a zone.
func podSettings(t *testing.T, args ...string) config.Config {
	t.Helper()
	pod := renderChart(t, append(args, chart)...)["StatefulSet/underlay"].Spec.Template
	fromKubernetes := map[string]string{"UNDERLAY_NAME": "underlay-0", "NODE": "one",
		"UNDERLAY_BACKUP_S3_KEY": "key", "UNDERLAY_BACKUP_S3_SECRET": "secret",
		"UNDERLAY_STORAGE_S3_KEY": "cold-key", "UNDERLAY_STORAGE_S3_SECRET": "cold-secret"}
	env := make(map[string]string)
	for _, v := range pod.Spec.Containers[0].Env {
		env[v.Name] = fromKubernetes[v.Name] + regexp.MustCompile(`\$\(\w+\)`).ReplaceAllStringFunc(
			v.Value, func(reference string) string { return env[strings.Trim(reference, "$()")] })
		if unknown, err := config.CheckVariables([]string{v.Name}); len(unknown) > 0 || err != nil {
			t.Error(unknown, err)
		}
	}
	dir := testkit.TempTree(t, pod.Metadata.Annotations)
	conf, err := config.Load(config.LoadOptions{File: filepath.Join(dir, "underlay/settings"),
		Getenv: func(name string) (string, bool) { return env[name], env[name] != "" }})
	if err != nil {
		t.Fatal(err)
	}
	return conf
}

func TestChartObjects(t *testing.T) {
	const always = "PodDisruptionBudget/underlay Role/underlay RoleBinding/underlay " +
		"Service/underlay-api Service/underlay-gateway Service/underlay-peers " +
		"ServiceAccount/underlay StatefulSet/underlay "
	for values, kinds := range map[string]string{
		"peers=3": always + "Secret/underlay",
		allValues: always + "Ingress/underlay ServiceMonitor/underlay Service/underlay-0-swarm " +
			"Service/underlay-1-swarm Service/underlay-2-swarm Service/underlay-3-swarm",
	} {
		run(t, helm(t), "lint", "--strict", chart, "--set", values)
		got := slices.Sorted(maps.Keys(renderChart(t, chart, "--set", values)))
		if want := slices.Sorted(strings.FieldsSeq(kinds)); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", values, got, want)
		}
	}
}

// Manifests of other projects may refer to the ports by their position.
func TestChartAPIPorts(t *testing.T) {
	const want = "[{9095} {9094} {9097} {9098} {8080} {5001}]"
	if got := renderChart(t, chart)["Service/underlay-api"].Spec.Ports; !equal(got, want) {
		t.Errorf("got the ports %v, want %s", got, want)
	}
}

// TestChartSettings checks that the program accepts the pod's settings, with all values in effect.
func TestChartSettings(t *testing.T) {
	plain := podSettings(t)
	direct := podSettings(t, "--set", "settings.api.behind_balancer=false")
	// Helm reads the numbers of JSON, and of a file, as floating point.
	full := podSettings(t, "--set", allValues, "--set-json", `settings={"public_network": false,
		"drain_delay": "3s", "gateway": {"max_file_size": 5000000000, "trusted_proxies": []},
		"log": {"levle": null}, "lgo": {"level": null}, "api": null,
		"ipfs": {"Addresses": {"NoAnnounce": []}}}`)
	for name, tt := range map[string]struct {
		got  any
		want string
	}{
		"default copies":          {plain.Cluster.ReplicationMin, "2"},
		"copies":                  {full.Cluster.ReplicationMax, "3"},
		"all copies":              {podSettings(t, "--set", "copies=all").Cluster.ReplicationMin, "-1"},
		"as many copies as peers": {podSettings(t, "--set", "copies=3").Cluster.ReplicationMin, "-1"},
		"tags":                    {plain.Cluster.Tags, "map[node:one zone:]"},
		"balancer":                {plain.API.BehindBalancer, "true"},
		"no balancer":             {direct.API.BehindBalancer, "false"},
		"buckets":                 {plain.S3.Buckets, "private"},
		"links":                   {full.Gateway.PublicURL, "https://a.test"},
		"backups":                 {full.Backup.To, "s3://bucket/prefix"},
		"cold packs": {[]any{full.Storage.Cold, full.Storage.ColdMax, full.Storage.S3Endpoint,
			full.Storage.S3Key}, "[s3://cold/prefix 8TB https://c.test cold-key]"},
		"metrics":         {full.API.MetricsTokenFile, "/etc/underlay/secrets/metrics-token"},
		"false":           {full.PublicNetwork, "false"},
		"changed default": {full.DrainDelay, "3s"},
		"emptied default": {full.Gateway.TrustedProxies, "[]"},
		"large number":    {full.Gateway.MaxFileSize, "5000000000"},
		"kubo's settings": {full.IPFS, `{"Addresses":{"AppendAnnounce":[` +
			`"/dns/underlay-0.peers.test/tcp/4001"],"NoAnnounce":[]}}`},
	} {
		if got := fmt.Sprint(tt.got); got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

// Without cold packs, the chart still suits an image that lacks their settings. After an upgrade
// with --reuse-values, their values are absent too.
func TestChartWithoutColdPacks(t *testing.T) {
	for _, values := range []string{"peers=3", "cold=null"} {
		pod := renderChart(t, chart, "--set", values)["StatefulSet/underlay"].Spec.Template
		if got := pod.Metadata.Annotations["underlay/settings"]; strings.Contains(got, "storage") {
			t.Errorf("%s: got the settings\n%s", values, got)
		}
	}
}

// A volunteer's only pod founds a cluster, and needs no second holder.
func TestChartOfVolunteer(t *testing.T) {
	c := podSettings(t, "--set", "peers=1,settings.mirror.source=a.test,settings.mirror.part=2/5")
	got := fmt.Sprint(c.Mirror, c.Cluster.BootstrapExpect, c.Cluster.ReplicationMin,
		c.Gateway.PinnedOnly)
	if want := "{a.test 2/5} 1 -1 true"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestChartRefusals(t *testing.T) {
	for values, want := range map[string]string{
		"replicas=5":                            "replicas",
		"peers=2":                               "peers",
		"peers=1":                               "1 with settings.mirror.source",
		"peers=2,settings.mirror.source=a.test": "at least 3",
		"enabled=false":                         "condition: underlay.enabled",
		"spread=required":                       "spread",
		"terminationGracePeriodSeconds=0":       "terminationGracePeriodSeconds",
		"podAnnotations.underlay/settings=x":    "use settings",
		"copies=0":                              "copies",
		"copies=4":                              "must not exceed peers",
		"volume.size=20GB":                      "size",
		"backup.to=/mnt/backups":                "s3://",
		"backup.existingSecret=bucket":          "need backup.to",
		"cold.place=/mnt/cold":                  "s3://",
		"cold.existingSecret=bucket":            "need cold.place",
		"settings.storage.cold=s3://a/b":        "cold.place",
		"settings.storage.s3_secret=x":          "use cold.existingSecret",
		"ingress.enabled=true":                  "ingress.hosts",
		"settings.cloud=ec2":                    "the chart sets it",
		"settings.cluster.bootstrap_expect=5":   "the chart sets it",
		"settings.cluster.tags.rack=1":          "its zone and its node",
		"settings.backup.s3_secret=x":           "use backup.existingSecret",
		`settings.cluster\.secret=x`:            "nested",
		"settings.gateway=on":                   "gateway",

		allValues + ",settings.api.tls_cert=x":                    "plain HTTP",
		allValues + ",settings.api.tls_automatic=true":            "plain HTTP",
		allValues + ",settings.ipfs.Addresses.AppendAnnounce={x}": "swarm.domain",
	} {
		out, err := exec.CommandContext(t.Context(), helm(t), "template", filepath.Join(root, chart),
			"--set", values).CombinedOutput()
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("%s: got %v, %.300s; want a refusal with %q", values, err, out, want)
		}
	}
}

// TestReleasedChart checks that the chart of a release uses the image of that release.
func TestReleasedChart(t *testing.T) {
	helm(t)
	dir := t.TempDir()
	run(t, "deploy/package/chart.sh", dir, "v1.2.3", "registry.test/underlay")
	set := renderChart(t, filepath.Join(dir, "underlay-1.2.3.tgz"))["StatefulSet/underlay"]
	if got := set.Spec.Template.Spec.Containers[0].Image; got != "registry.test/underlay:1.2.3" {
		t.Errorf("got the image %s", got)
	}
}
