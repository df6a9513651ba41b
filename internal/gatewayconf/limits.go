// Package gatewayconf has the settings that package config reads and package gateway applies.
// Neither imports the other.
package gatewayconf

import "time"

// Limits bound the load on the gateway. 0 means no limit unless noted; "node" stands for the node's
// Gateway setting. The fields have the names and the order of the settings.
type Limits struct {
	ClientRate        int // requests a second, on average
	ClientBurst       int // requests at once
	ClientRequests    int // running requests
	ClientConnections int
	MaxConnections    int // connections of all clients

	MaxConcurrentRequests int           // requests waiting for or sending content; 0: node
	RetrievalTimeout      time.Duration // for the first byte and for more content to send; 0: node
	MaxRequestDuration    time.Duration // for a whole response; 0: node

	MinSendRate  int           // bytes a second that a client must read on average
	MaxReadPause time.Duration // how long a client may stop reading; required

	MaxPathLength  int // bytes of a request's URL; required
	MaxPathDepth   int // segments of its path; required
	MaxHeaderBytes int // bytes of its header; required

	MaxFileSize         int // bytes of a file or page
	MaxResponseSize     int // bytes of content in any format
	MaxRangeFileSize    int // bytes of a file, for range requests; 0: node
	MaxDirectoryEntries int // entries in the listing of a directory
}
