// Package kubetest runs the image and the Helm chart on a real Kubernetes cluster of three nodes.
// "make test-kubernetes" builds the image with images.sh, and runs the tests inside cluster.sh.
//
// Not tested: resource limits, a CSI driver, an ingress controller, a cloud's load balancers, the
// managed platforms, Argo CD, and the Prometheus Operator. Package test/deploy checks the chart
// without a cluster.
//
// Start reading at TestChart.
package kubetest
