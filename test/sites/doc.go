// Package sites builds websites with the default settings of their real tools, publishes them, and
// visits them in a browser. The projects are in testdata.
//
// Hugo and Vite always run. UNDERLAY_ALL_SITES=1 adds Astro, Next and MkDocs, as make test-sites
// does.
package sites
