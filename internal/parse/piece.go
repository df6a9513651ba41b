package parse

import "strings"

// The pin of a mirror's piece has the name "mirror NAME: LABEL".
const (
	// PiecePin begins the names of the pieces of all mirrors.
	PiecePin       = "mirror "
	pieceSeparator = ": "
)

// PiecePrefix returns the beginning of the names of one mirror's pieces.
func PiecePrefix(mirror string) string { return PiecePin + mirror + pieceSeparator }

// MirrorOfPiece returns the mirror in a pin's name, if the name has the form of a piece's.
func MirrorOfPiece(name string) (mirror string, isPiece bool) {
	rest, hasPrefix := strings.CutPrefix(name, PiecePin)
	mirror, _, hasLabel := strings.Cut(rest, pieceSeparator)
	if !hasPrefix || !hasLabel || strings.Contains(mirror, " ") {
		return "", false
	}
	return mirror, true
}
