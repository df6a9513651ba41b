// Package uitest tests the web console of real clusters in a real browser. It is separate from
// package itest so that both can run in parallel.
//
// With UNDERLAY_SCREENSHOTS=DIR all screenshots are saved in a directory. Pages that fail
// their checks are always saved.
package uitest
