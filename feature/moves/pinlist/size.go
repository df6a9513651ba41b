package pinlist

import "strconv"

// sizeNames are the fields with the size of the content. They have no fieldRule, because pins do
// not keep a size, and no size makes a list invalid.
const sizeNames = "size bytes sizebytes sizeinbytes pinsize dagsize filesize filesizeinbytes " +
	"cumulativesize"

// sizeHint returns 0 unless the field is a size with a whole number of bytes.
func (f field) sizeHint() uint64 {
	if !inWords(f.name, sizeNames) {
		return 0
	}
	size, err := strconv.ParseUint(f.integerText(), 10, 63)
	if err != nil {
		return 0
	}
	return size
}
