// Package console is the web console of a peer: the pages under /ui/ of the private listeners.
//
// The server renders all pages as HTML. Live parts of a page reload themselves at short intervals.
// Pages load nothing from other hosts and have no inline scripts or styles; the
// Content-Security-Policy forbids both.
//
// The console escapes all names that users choose, and rejects changes sent by pages of other
// sites. Package access decides who may open a page.
//
// The package uses these terms:
//
//   - An area is a group of pages with its own routes and dependencies, such as adminPages.
//   - All areas share a baseHandler, which renders pages and calls this peer's APIs.
//   - The guard is [accounts.Guard], which authorizes each request before the console gets it.
//   - A call is one request. A page handler renders a template; an action handler changes
//     something, and usually redirects to a page with a notice of the result.
//   - A prompt asks the user to confirm or choose before an action continues.
//   - A name is a published name of package sites. An object is a file in an S3 bucket.
//   - A file tree is content that the user can browse: a name, a pin, or `ipfs files`.
//   - An audience says who may see an upload. It decides whether the upload becomes a name, a
//     private object or a pin.
//   - An object scan records the runs of consecutive objects in an index of the pinset, so that the
//     content list can skip them. It treats the pins of a mirror, its pieces, as objects.
//   - The content list is the page that lists and searches names and pins.
//   - The overview is a [api.Overview], the cluster's status as this peer sees it. The page
//     Overview shows it.
//   - The credentials API is the part of the REST API under /access/. The adder is the [AddFunc],
//     which stores and pins uploads. A page's script is its JavaScript in the folder static.
//   - A stale read uses this peer's copy of the state without asking the leader.
//   - An entry, or item, is a file or folder. A hidden file is a dot file such as .env.
//   - A version is content published under a name. A preview of a name is a version that is not
//     current yet. A name that is taken down is not served. Its editors are other accounts that
//     may publish under it.
//   - The labels of a pin are its metadata. A status label is a short text such as "online".
//   - A project is a group of pins with the same value for the metadata key "project".
//   - An unfinished pin is one that some peer still has to fetch or remove.
//   - A temporary pin expires after an hour. It keeps an upload until the upload is published.
//   - A removal is the recorded unpinning of one or more pins, which the user can undo.
//   - A private upload, or private file, is an object in a private bucket that the console creates
//     for the account. A share link is an expiring URL with which anybody can read one object.
//   - An event is a change of the pinset. An outage is a time in which a peer was down, or the
//     cluster had no leader. A line of the page History shows an outage, a change of a name, or a
//     group of similar events.
//
// Start reading at routes.go, which builds the areas. A page has a template, and usually a Go file
// of the same name. Templates format their data with the functions in text.go.
package console
