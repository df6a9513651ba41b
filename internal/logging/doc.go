// Package logging writes all log lines of a process to one stream, as text or JSON: those of this
// program, of the libraries (go-log, zap, log/slog) and of the standard library.
//
// Every logger has a name, the attribute "logger", and a level that can change while the process
// runs. The levels are those of go-log, so kubo's commands "log level" and "log ls" apply to all of
// them. A line that was logged with a request's context has the request's ID. Followers of the
// stream never delay logging: a slow one misses lines and is told how many. The same holds for
// the destination behind an [Output].
//
// Lines of go-log's loggers have no context, and so no request ID.
//
// Start reading at [Stream].
package logging
