package gatewayconf

// Values of the setting gateway.without_key.
const (
	Everything = "everything" // any content that the gateway can get
	Pins       = "pins"       // paths whose root is a pin, and the blocks that other nodes need
	Nothing    = "nothing"    // health checks, certificate challenges and share links
)

// KeyHeader and KeyParameter are the gateway's own names for a key in a request.
const (
	KeyHeader    = "X-Gateway-Key"
	KeyParameter = "gatewayKey"
)
