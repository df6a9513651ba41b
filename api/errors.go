package api

import "net/http"

// Error is the body of every error response of the REST API. It is IPFS Cluster's, with Code added.
type Error struct {
	Status  int       `json:"code"`    // the HTTP status
	Message string    `json:"message"` // for people; its wording may change in any release
	Code    ErrorCode `json:"error_code"`
}

// ErrorCode tells programs the kind of an error. A code keeps its meaning in all releases. Later
// releases may add codes, so a program that meets an unknown one should decide by the HTTP status.
type ErrorCode string

// The specific codes, which say more than the HTTP status.
const (
	// CodeUnknownRoute: the peer has no such route; it may run another release.
	CodeUnknownRoute ErrorCode = "unknown_route"
	// CodeNeedsForce: the request is unsafe, and the parameter force=true overrides the refusal.
	CodeNeedsForce ErrorCode = "needs_force"
	// CodeInProgress: the request waits for work that goes on in the background; repeat it.
	CodeInProgress ErrorCode = "in_progress"
	// CodeRenewalLimit: the certificate must not be ordered again yet.
	CodeRenewalLimit ErrorCode = "renewal_limit"
	// CodeNoLeader: the peer has found no leader.
	CodeNoLeader ErrorCode = "no_leader"
	// CodeNotMember: the peer has not joined a cluster yet, or was removed from it.
	CodeNotMember ErrorCode = "not_member"
	// CodeCredentialUnchecked: the peer cannot check the credential, because it has found no leader.
	CodeCredentialUnchecked ErrorCode = "credential_unchecked"
	// CodeUnknownOutcome: the change was proposed, and may or may not have been committed.
	CodeUnknownOutcome ErrorCode = "unknown_outcome"
	// CodeOverQuota: the change would exceed a quota of the account.
	CodeOverQuota ErrorCode = "over_quota"
	// CodeNoRoom: a disk or a store is full.
	CodeNoRoom ErrorCode = "no_room"
)

// The general codes, which follow from the HTTP status by [CodeOfStatus].
const (
	CodeInvalid      ErrorCode = "invalid"
	CodeUnauthorized ErrorCode = "unauthorized"
	CodeForbidden    ErrorCode = "forbidden"
	CodeNotFound     ErrorCode = "not_found"
	CodeConflict     ErrorCode = "conflict"
	CodeUnavailable  ErrorCode = "unavailable"
	CodeTimeout      ErrorCode = "timeout"
	CodeFailed       ErrorCode = "failed"
)

// CodeOfStatus returns the code of an error about which only the HTTP status is known.
func CodeOfStatus(status int) ErrorCode {
	switch status {
	case http.StatusBadRequest:
		return CodeInvalid
	case http.StatusUnauthorized:
		return CodeUnauthorized
	case http.StatusForbidden:
		return CodeForbidden
	case http.StatusNotFound:
		return CodeNotFound
	case http.StatusConflict:
		return CodeConflict
	case http.StatusServiceUnavailable:
		return CodeUnavailable
	case http.StatusGatewayTimeout:
		return CodeTimeout
	case http.StatusInsufficientStorage:
		return CodeNoRoom
	}
	return CodeFailed
}
