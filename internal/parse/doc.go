// Package parse reads text that people type or paste. It finds the content that a CID, a path or
// the URL of a gateway names, and derives DNS labels and host names from titles. It also has the
// limits that keep decoders of IDs and of JSON quick.
package parse
