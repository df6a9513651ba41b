package kubetest

import "testing"

// TestUpgrade begins with the chart and the image of the previous release. It upgrades the chart
// first, so that the old program must accept the new chart's settings.
func TestUpgrade(t *testing.T) {
	const (
		// This flag hides the defaults of all new values from the chart.
		upgrade = "helm upgrade underlay deploy/kubernetes --reuse-values --wait "
		kept    = "kubectl get secret/underlay pvc/data-underlay-{0,1,2} -o json | " +
			"jq -c '.items[] | [.metadata.uid, .data, .spec.volumeName]'; " +
			"kubectl get services -o json | jq -c '.items[].spec | [.clusterIP, .ports[:5]]'; " +
			"kubectl exec underlay-0 -- cat /var/lib/underlay/cluster/secret"
		user = " | awk '/runAsUser/ {n = $2} END {print n + 0}'"
	)
	r := newRelease(t, 3)
	r.Run("helm install underlay $IMAGES/previous-chart --set image.repository=previous " +
		"--set ingress.enabled=true,ingress.hosts={gateway.test} " +
		"--set settings.s3.trusted_proxies={10.0.0.0/8}")
	r.connect()
	// On OpenShift, only a new installation leaves the user to the platform.
	r.poseAsOpenShift(t)
	r.Prints("helm template other deploy/kubernetes --dry-run=server"+user, "0")
	before, version := r.Run(kept), r.Run(underlay+"version")
	forged := r.limitBucket()
	r.Prints(forged, "200")

	r.unnoticed("upgrade the chart", func() { r.Run(upgrade + "--set service.uniqueSelectors=true") })
	r.Prints(underlay+"version", version)
	r.Await("curl -fsS -m 5 -X POST -u :"+r.writer.token+" "+rpcURL+"/api/v0/version", "Version")
	r.unnoticed("upgrade the image", func() {
		r.Run(upgrade + "--set image.repository=underlay,spread=zones " +
			"--set-json 'settings.s3.trusted_proxies=[]'") // --reuse-values would undo a null
	})
	r.Prints(kept, before)
	r.Prints("helm get manifest underlay"+user, "999")
	r.Prints(forged, "403")
	r.Prints(r.overview(spreadAlerts), "0")

	// The required spread leaves no node for a fourth pod.
	r.Run(change + "--set peers=4")
	r.Await("kubectl events --for pod/underlay-3", "didn't match pod anti-affinity rules")
}

// poseAsOpenShift adds the API group by which the chart recognizes OpenShift.
func (r *release) poseAsOpenShift(t *testing.T) {
	const name = "markers.security.openshift.io"
	r.Run(`echo '{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
		"metadata": {"name": "` + name + `"},
		"spec": {"group": "security.openshift.io", "scope": "Cluster",
			"names": {"kind": "Marker", "plural": "markers"},
			"versions": [{"name": "v1", "served": true, "storage": true,
				"schema": {"openAPIV3Schema": {"type": "object"}}}]}}' | kubectl create -f -`)
	t.Cleanup(func() { r.Run("kubectl delete crd " + name) })
	r.Await("kubectl api-versions", "security.openshift.io/v1")
}

// limitBucket creates a bucket that only one address may list. It returns a script that claims this
// address from the pods' network, and prints the status of the response.
func (r *release) limitBucket() string {
	const bucket = " http://underlay-api.default.svc:9098/office"
	key := r.Run(underlay + `s3 key create office --json | jq -r '.id + ":" + .secret'`)
	put := "curl -sS --fail-with-body -X PUT --aws-sigv4 aws:amz:us-east-1:s3 -u " + key +
		" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD'" + bucket
	r.Run(put)
	r.Run(put + `?policy= --json '{"Version": "2012-10-17", "Statement": [{"Effect": "Allow",
		"Principal": "*", "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::office",
		"Condition": {"IpAddress": {"aws:SourceIp": "192.0.2.7/32"}}}]}'`)
	return "curl -sS -o /dev/null -w '%{http_code}' -H 'X-Forwarded-For: 192.0.2.7'" + bucket
}
