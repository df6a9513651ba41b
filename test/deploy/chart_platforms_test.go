package deploy

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// platformValues sets the values that adapt the chart to a platform.
const platformValues = "spread=zones,nodeSelector.pool=disks,tolerations[0].key=disks," +
	"podAnnotations.team=a,podSecurityContext.runAsUser=5,terminationGracePeriodSeconds=600," +
	"service.annotations.team=b,service.uniqueSelectors=true"

func TestChartOnPlatforms(t *testing.T) {
	const (
		set        = "StatefulSet/underlay"
		peers      = "map[app.kubernetes.io/instance:underlay app.kubernetes.io/name:underlay]"
		restricted = "fsGroupChangePolicy:OnRootMismatch runAsNonRoot:true seccompProfile:"
	)
	plain, full := renderChart(t, chart), renderChart(t, chart, "--set", platformValues)
	openShift := renderChart(t, chart, "--api-versions", "security.openshift.io/v1",
		"--set", "spread=nodes")
	pod := func(objects map[string]chartObject, field string) any {
		return objects[set].Spec.Template.Spec.Rest[field]
	}
	for name, tt := range map[string]struct {
		got      any
		contains string
	}{
		"default grace":   {pod(plain, "terminationGracePeriodSeconds"), "43200"},
		"grace":           {pod(full, "terminationGracePeriodSeconds"), "600"},
		"default user":    {pod(plain, "securityContext"), "runAsUser:999"},
		"user":            {pod(full, "securityContext"), "runAsNonRoot:true runAsUser:5 "},
		"assigned user":   {pod(openShift, "securityContext"), "map[" + restricted},
		"preferred nodes": {pod(plain, "affinity"), "preferredDuring"},
		"required nodes":  {pod(openShift, "affinity"), "requiredDuring"},
		"preferred zones": {pod(openShift, "topologySpreadConstraints"), "ScheduleAnyway"},
		"required zones": {pod(full, "topologySpreadConstraints"),
			"minDomains:3 topologyKey:topology.kubernetes.io/zone whenUnsatisfiable:DoNotSchedule"},
		"nodes":               {pod(full, "nodeSelector"), "pool:disks"},
		"tolerations":         {pod(full, "tolerations"), "key:disks"},
		"pod annotations":     {full[set].Spec.Template.Metadata.Annotations, "team:a underlay/"},
		"service annotations": {full["Service/underlay-gateway"].Metadata.Annotations, "team:b"},
		"forced sync":         {plain["Secret/underlay"].Metadata.Annotations, "ServerSideApply=true"},
		"default selector":    {plain["Service/underlay-api"].Spec.Selector, peers},
		"immutable selector":  {full[set].Spec.Selector, peers},
	} {
		if got := fmt.Sprint(tt.got); !strings.Contains(got, tt.contains) {
			t.Errorf("%s: got %s, want it to contain %s", name, got, tt.contains)
		}
	}

	// An upgrade with --reuse-values has none of these values.
	absent := renderChart(t, chart, "--set", "spread=null,nodeSelector=null,tolerations=null,"+
		"podAnnotations=null,podSecurityContext=null,terminationGracePeriodSeconds=null,service=null")
	if !reflect.DeepEqual(absent, plain) {
		t.Errorf("without the values: got %v, want %v", absent, plain)
	}
}

// AKS Automatic refuses two services with the same selector and a common port.
func TestChartWithUniqueSelectors(t *testing.T) {
	usual := renderChart(t, chart, "--set", allValues)
	taken := make(map[string]string)
	for name, o := range renderChart(t, chart, "--set", allValues+",service.uniqueSelectors=true") {
		if o.Kind != "Service" {
			continue
		}
		if len(o.Spec.Selector) == 0 || !reflect.DeepEqual(o.Spec.Ports, usual[name].Spec.Ports) {
			t.Errorf("%s: got %v, want a selector and the usual ports", name, o.Spec)
		}
		for label, value := range o.Spec.Selector {
			if usual[name].Spec.Selector[label] != value {
				t.Errorf("%s: the running pods do not have the label %s=%s", name, label, value)
			}
		}
		for _, port := range o.Spec.Ports {
			key := fmt.Sprint(o.Spec.Selector, port)
			if other, ok := taken[key]; ok {
				t.Errorf("%s and %s share %s", name, other, key)
			}
			taken[key] = name
		}
	}
}

func TestChartAsDependency(t *testing.T) {
	parent := testkit.TempTree(t, map[string]string{
		"values.yaml": "{global: {team: a}, ipfs: {enabled: true}}",
		"Chart.yaml": "{apiVersion: v2, name: shop, version: 1.0.0, dependencies: " +
			"[{name: underlay, version: '*', alias: ipfs, condition: ipfs.enabled}]}"})
	testkit.Must(t, os.CopyFS(filepath.Join(parent, "charts", "underlay"),
		os.DirFS(filepath.Join(root, chart))))
	if got, want := renderChart(t, parent), renderChart(t, chart); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := renderChart(t, parent, "--set", "ipfs.enabled=false"); len(got) > 0 {
		t.Errorf("disabled: got %v", got)
	}
}

// S3 must not inherit the proxies that the chart itself gives the gateway.
func TestChartProxiesOfS3(t *testing.T) {
	const (
		ingress = "ingress.enabled=true,ingress.hosts={a.test}"
		gateway = ingress + ",settings.gateway.trusted_proxies={10.1.0.0/24,cloudflare}"
		own     = gateway + ",settings.s3.trusted_proxies=none"
	)
	for values, want := range map[string]string{
		ingress: "[none]", gateway: "[10.1.0.0/24 cloudflare]", own: "[none]",
	} {
		if got := fmt.Sprint(podSettings(t, "--set", values).S3.TrustedProxies); got != want {
			t.Errorf("%s: got %s, want %s", values, got, want)
		}
	}
}

// The ingress streams uploads of any size, unless the operator sets a limit. It logs no link.
func TestChartIngressPassesUploads(t *testing.T) {
	const nginx = "nginx.ingress.kubernetes.io/"
	for own, size := range map[string]string{`{}`: "0", `{"` + nginx + `proxy-body-size": "9m"}`: "9m"} {
		got := renderChart(t, chart, "--set", "ingress.enabled=true,ingress.hosts={a.test}",
			"--set-json", "ingress.annotations="+own)["Ingress/underlay"].Metadata.Annotations
		if got[nginx+"proxy-body-size"] != size || got[nginx+"proxy-request-buffering"] != "off" ||
			got[nginx+"enable-access-log"] != "false" {
			t.Errorf("%s: got the annotations %v", own, got)
		}
	}
}
