package certs

import (
	"crypto/x509"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit/sharedlog"
)

// Pebble, with which test/itest orders certificates, states no CAA names.
func TestIssuers(t *testing.T) {
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"meta": {"caaIdentities": ["ca.test"]}}`)
	}))
	defer s.Close()
	roots := x509.NewCertPool()
	roots.AddCert(s.Certificate())
	c := Open(Options{Settings: Settings{Directory: s.URL, Roots: roots}})
	defer c.Close()
	if got, err := c.Issuers(consensus.AsOperator(t.Context())); fmt.Sprint(got) != "[ca.test]" {
		t.Errorf("issuers %v, %v", got, err)
	}
}

func TestUnrenewed(t *testing.T) {
	c := &Certs{o: Options{State: sharedlog.New().Join(t), Now: time.Now}}
	c.hosts = records.Table[record]{State: c.o.State, Prefix: "cert/", Codec: records.JSON[record](1)}
	later, earlier := time.Now().Add(time.Hour), time.Now().Add(-time.Hour)
	for host, r := range map[string]record{
		"failing": {PEM: "a", Due: later, Failures: 1}, "overdue": {PEM: "a", Due: earlier},
		"fresh": {PEM: "a", Due: later}, "never issued": {Due: earlier, Failures: 1},
	} {
		if err := records.Commit(consensus.AsOperator(t.Context()), c.o.State,
			c.hosts.Put(host, r)); err != nil {
			t.Fatal(err)
		}
	}
	late, err := c.FailedRenewals(consensus.AsOperator(t.Context()))
	if err != nil || len(late) != 2 || late[0].Name != "failing" || late[1].Name != "overdue" {
		t.Errorf("got %+v, %v, want the failing and the overdue one", late, err)
	}
}
