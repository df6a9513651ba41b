package console

import (
	"bytes"
	"encoding/binary"
	"image"
	"image/color"
	_ "image/gif"
	_ "image/png"
)

const (
	// maxExifOffset is how many bytes at the start of a photo are searched for Exif data.
	maxExifOffset = 64 << 10
	// orientationTag is the Exif tag for the orientation of the camera.
	orientationTag = 0x0112
)

// rotatedImage shows an image upright. Cameras store photos unrotated, with their orientation as
// Exif data.
type rotatedImage struct {
	image.Image
	orientation uint16 // the Exif orientation, from 1 to 8
}

// rotate returns the decoded image of a file in its Exif orientation.
func rotate(file []byte, decoded image.Image) image.Image {
	if o := orientationOf(file); o > 1 && o <= 8 {
		return rotatedImage{decoded, o}
	}
	return decoded
}

// Bounds implements image.Image.
func (r rotatedImage) Bounds() image.Rectangle {
	size := r.Image.Bounds().Size()
	if r.orientation >= 5 { // orientations 5 to 8 swap the width and the height
		size.X, size.Y = size.Y, size.X
	}
	return image.Rectangle{Max: size}
}

// At implements image.Image.
func (r rotatedImage) At(x, y int) color.Color {
	from := r.Image.Bounds()
	if r.orientation >= 5 {
		x, y = y, x
	}
	switch r.orientation {
	case 2, 3, 7, 8:
		x = from.Dx() - 1 - x
	}
	switch r.orientation {
	case 3, 4, 6, 7:
		y = from.Dy() - 1 - y
	}
	return r.Image.At(from.Min.X+x, from.Min.Y+y)
}

// orientationOf returns the Exif orientation of a photo, or 0 if it has none.
func orientationOf(file []byte) uint16 {
	_, tiff, found := bytes.Cut(file[:min(len(file), maxExifOffset)], []byte("Exif\x00\x00"))
	if !found || len(tiff) < 8 {
		return 0
	}
	var order binary.ByteOrder = binary.BigEndian
	if tiff[0] == 'I' {
		order = binary.LittleEndian
	}
	const entry = 12
	at := uint64(order.Uint32(tiff[4:]))
	if at+2 > uint64(len(tiff)) {
		return 0
	}
	count := order.Uint16(tiff[at:])
	for entries := tiff[at+2:]; count > 0 && len(entries) >= entry; count-- {
		if order.Uint16(entries) == orientationTag {
			return order.Uint16(entries[8:])
		}
		entries = entries[entry:]
	}
	return 0
}
