package api

import "time"

// HostCertificate describes the gateway's certificate for one host, and its next order.
type HostCertificate struct {
	Host  string `json:"host"`
	State string `json:"state"` // one of the constants below
	// Authority is the host and path of the ACME server that has issued it.
	Authority string    `json:"authority,omitempty"`
	End       time.Time `json:"end,omitzero"`
	Next      time.Time `json:"next,omitzero"`      // when the next order is due
	Ordering  bool      `json:"ordering,omitempty"` // an order is due or running
	Error     string    `json:"error,omitempty"`    // of the last order, if it has failed
}

// The values of HostCertificate.State.
const (
	CertValid   = "valid"
	CertMissing = "missing" // there is none, or it has expired
	// CertEarlierAuthority is served until the authority in the settings has issued one.
	CertEarlierAuthority = "earlier_authority"
)
