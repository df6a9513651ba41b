// Package hot reads files from blocks, and keeps popular ones in memory.
//
// A [Cache] has four parts. Nodes are decoded blocks of files and directories. Responses are the
// headers for a file at one address, with the file's root. Bodies are built from nodes each time,
// so an interrupted response leaves no partial content in the cache. Compressed copies of files are
// kept whole. Rules are the parsed _redirects and _headers of websites.
//
// Memory is bounded, and content that is requested once does not displace popular content. Requests
// share no lock. A new generation empties the cache.
//
// Start reading at read.go.
package hot
