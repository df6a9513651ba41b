// Package upload protects requests with long bodies. A stalled body fails, and a response waits for
// the end of the upload where a proxy could mistake it for the end of the request.
//
// Start reading at [Guard] and [Streams].
package upload
