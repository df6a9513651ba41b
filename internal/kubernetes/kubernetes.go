// Package kubernetes lets a pod read its StatefulSet from the Kubernetes API.
//
// Promise: it sends one kind of request, which needs only the permission to get that StatefulSet.
// The official client is not worth its size for that.
//
// Start reading at [Account.StatefulSet].
package kubernetes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"
)

const (
	accountDir     = "/var/run/secrets/kubernetes.io/serviceaccount"
	requestTimeout = 5 * time.Second
)

// ErrGone reports that the StatefulSet, or the pod's permission to read it, does not exist. An
// uninstallation deletes both, in any order.
var ErrGone = errors.New("it is deleted, or the pod's service account may not get it")

// ErrUnauthorized reports that the API has rejected the pod's token. That is permanent after an
// uninstallation, but an API server also does it while it cannot verify tokens.
var ErrUnauthorized = errors.New("the Kubernetes API rejects the pod's token (401 Unauthorized)")

// Pod identifies a pod of a StatefulSet.
type Pod struct {
	Set    string // the name of the StatefulSet
	Number int    // the first pod has 0
}

// ParsePod splits the name of a pod, such as underlay-2. It returns false for a name of another
// form.
func ParsePod(name string) (Pod, bool) {
	set, suffix, _ := strings.CutLast(name, "-")
	number, err := strconv.ParseUint(suffix, 10, 31)
	if set == "" || err != nil {
		return Pod{}, false
	}
	return Pod{Set: set, Number: int(number)}, true
}

// StatefulSet is the state of a StatefulSet.
type StatefulSet struct {
	// Wanted and Ready are numbers of pods.
	Wanted, Ready int
	// Revision is the label controller-revision-hash of up-to-date pods. It is empty until
	// Kubernetes has processed the latest change, although it may be stopping a pod already.
	Revision string
}

// Account is the service account of a pod.
type Account struct {
	server string // host:port of the API
	files  fs.FS
}

// OpenAccount returns the service account of the pod in which this process runs.
func OpenAccount(lookup func(string) (string, bool)) (Account, error) {
	host, _ := lookup("KUBERNETES_SERVICE_HOST")
	port, _ := lookup("KUBERNETES_SERVICE_PORT")
	if host == "" || port == "" {
		return Account{}, errors.New("KUBERNETES_SERVICE_HOST or KUBERNETES_SERVICE_PORT is not set; " +
			"run this command in a pod")
	}
	return Account{server: net.JoinHostPort(host, port), files: os.DirFS(accountDir)}, nil
}

// StatefulSet reads a StatefulSet in the pod's namespace. The error may wrap ErrGone or
// ErrUnauthorized.
func (a Account) StatefulSet(ctx context.Context, name string) (StatefulSet, error) {
	var set struct {
		Metadata struct {
			Generation int64 `json:"Generation"`
		} `json:"Metadata"`
		Spec struct {
			Replicas int `json:"Replicas"`
		} `json:"Spec"`
		Status struct {
			ReadyReplicas      int    `json:"ReadyReplicas"`
			UpdateRevision     string `json:"UpdateRevision"`
			ObservedGeneration int64  `json:"ObservedGeneration"`
		} `json:"Status"`
	}
	if err := a.get(ctx, "statefulsets/"+name, &set); err != nil {
		return StatefulSet{}, fmt.Errorf("read the StatefulSet %s: %w", name, err)
	}
	state := StatefulSet{Wanted: set.Spec.Replicas, Ready: set.Status.ReadyReplicas}
	if set.Status.ObservedGeneration == set.Metadata.Generation {
		state.Revision = set.Status.UpdateRevision
	}
	return state, nil
}

// get decodes an object of the API group "apps". It reads the account's files each time, because
// the kubelet replaces the token before it expires.
func (a Account) get(ctx context.Context, path string, object any) error {
	namespace, namespaceErr := fs.ReadFile(a.files, "namespace")
	token, tokenErr := fs.ReadFile(a.files, "token")
	authority, authorityErr := fs.ReadFile(a.files, "ca.crt")
	if err := errors.Join(namespaceErr, tokenErr, authorityErr); err != nil {
		return fmt.Errorf("read the service account in %s: %w", accountDir, err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet,
		fmt.Sprintf("https://%s/apis/apps/v1/namespaces/%s/%s", a.server, namespace, path), nil)
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+string(token))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority) // without a certificate, the handshake fails
	client := http.Client{Timeout: requestTimeout, Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusOK:
		return json.NewDecoder(response.Body).Decode(object)
	case http.StatusUnauthorized:
		return ErrUnauthorized
	case http.StatusForbidden, http.StatusNotFound:
		return fmt.Errorf("%w (%s)", ErrGone, response.Status)
	}
	return fmt.Errorf("the Kubernetes API returned %s", response.Status)
}
