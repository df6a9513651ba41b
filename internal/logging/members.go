package logging

import (
	"log/slog"
	"strings"
)

// Members have Ed25519 keys, so their IDs have this prefix and length.
const (
	idPrefix = "12D3KooW"
	idLength = 52
)

// NameMember makes the stream of l show a member's name beside its ID: a line with peer=ID also
// gets peer_name=NAME. It does nothing if l writes to no Stream.
func NameMember(l *slog.Logger, id, name string) {
	if h, ok := l.Handler().(*handler); ok && name != "" {
		h.stream.names.Store(id, name)
	}
}

// memberNames returns a name for each attribute that is the ID of a member, and for an error that
// mentions one.
func (s *Stream) memberNames(r slog.Record) (names []slog.Attr) {
	r.Attrs(func(a slog.Attr) bool {
		if kind := a.Value.Kind(); kind != slog.KindString && kind != slog.KindAny {
			return true
		}
		text, suffix := a.Value.String(), "_name"
		i := strings.Index(text, idPrefix)
		switch {
		case i < 0 || len(text) < i+idLength:
			return true
		case a.Key == "error":
			text, suffix = text[i:i+idLength], "_peer_name"
		}
		if name, ok := s.names.Load(text); ok {
			names = append(names, slog.Any(a.Key+suffix, name))
		}
		return true
	})
	return names
}
