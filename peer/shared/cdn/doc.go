// Package cdn tells a CDN which content it must drop: that of new deny rules, and that of changed
// published names. A change commits its entry in the queue together with itself. The leader sends
// the entries to the CDN's hook.
//
// Promise: a leader with a hook sends each entry at least once, and retries until the hook confirms
// it. Not promised: that an entry is sent only once.
//
// Start reading at queue.go, then purge.go.
package cdn
