// Package cdn tells a CDN which content it must drop: that of deny rules that come or go, and that
// of changed published names. A change commits its entry in the queue together with itself. The
// leader sends the entries to the operator's hook and to Cloudflare, whichever are configured.
//
// Promise: a leader sends each entry to each of them at least once, and retries until all confirm
// it. One that fails does not hold up the other. Not promised: that an entry is sent only once.
//
// Start reading at queue.go, then purge.go.
package cdn
