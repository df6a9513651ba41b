// Package pages renders the gateway's own pages: the landing page, error pages, directory listings,
// previews of structured data, robots.txt and the icon.
//
// Every page works without scripts, with a keyboard, on narrow screens, and in dark and light mode.
// It loads nothing from other hosts; a strict content security policy enforces that. Without its
// entries it is smaller than 20 kB. Clients that do not accept HTML get errors as plain text or as
// problem documents.
//
// Start reading at pages.go. problem.go has the error texts.
package pages
