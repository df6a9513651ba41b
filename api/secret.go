package api

// NewSecret is the request and the response of POST /secret. The request may omit all fields.
type NewSecret struct {
	// Secret is the new secret of the cluster, 64 hexadecimal digits. In the request, an empty one
	// means a random one.
	Secret string `json:"secret,omitempty"`
	// Late names the members that get the secret when they come back. Only the response has it.
	Late []string `json:"late,omitempty"`
}
