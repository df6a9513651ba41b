// Package fault turns results and errors into HTTP responses. [Status] maps an error to a status
// for all private APIs, and the Write functions write it in the form of each API. [Handler] is the
// common form of their routes.
package fault
