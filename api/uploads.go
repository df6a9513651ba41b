package api

import (
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// The keys of the metadata that the cluster gives each upload.
const (
	MetaUploadSize = "upload_size" // the file's size in bytes
	MetaUploadType = "upload_type" // the media type of the file's first bytes
)

// UploadLinkRequest is the body of POST /psa/uploads/links.
type UploadLinkRequest struct {
	Expires  string            `json:"expires,omitempty"`   // a duration up to 24h; by default 10m
	MaxBytes int64             `json:"max_bytes,omitempty"` // by default 10,000,000
	Types    []string          `json:"types,omitzero"`      // such as image/*; nil: all
	Meta     map[string]string `json:"meta,omitempty"`
}

// UploadLink lets anybody upload one file, without a credential.
type UploadLink struct {
	URL     string    `json:"url"`
	Expires time.Time `json:"expires"`
}

// Upload is the request of the pinning service that keeps an uploaded file.
type Upload struct {
	RequestID string      `json:"requestid"`
	Status    string      `json:"status"`
	Created   time.Time   `json:"created"`
	Pin       UploadedPin `json:"pin"`
}

// UploadedPin describes the file of an [Upload].
type UploadedPin struct {
	Cid  clusterapi.Cid    `json:"cid"`
	Name string            `json:"name,omitempty"`
	Meta map[string]string `json:"meta,omitempty"`
}
