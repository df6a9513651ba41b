package console

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"image"
	"image/color"
)

const (
	// maxPixels is the most pixels that an image may have, which limits the time to decode it.
	maxPixels = 26_000_000
	// maxSide is the longest side that an image may have, which limits the decoder's row buffers. It
	// is also the longest side that a JPEG can have.
	maxSide = 65_535
	// maxDecoded limits the memory for decoding, in bytes. It fits a progressive JPEG of maxPixels
	// with the usual subsampling.
	maxDecoded = 192 << 20
)

// checkSize refuses an image that is too costly to decode. It reads only the header.
func checkSize(file []byte) error {
	size, format, err := image.DecodeConfig(bytes.NewReader(file))
	if err != nil {
		return err
	}
	pixels := size.Width * size.Height
	if max(size.Width, size.Height) > maxSide || pixels > maxPixels {
		return fmt.Errorf("it has %d x %d pixels; the limits are %d for a side and %d in all",
			size.Width, size.Height, maxSide, maxPixels)
	}
	if need := int(float64(pixels) * bytesPerPixel(file, format, size.ColorModel)); need > maxDecoded {
		return fmt.Errorf("decoding it needs %d MiB; the limit is %d MiB", need>>20, maxDecoded>>20)
	}
	return nil
}

// bytesPerPixel returns the most memory that Go's decoder needs for each pixel of an image.
func bytesPerPixel(file []byte, format string, model color.Model) float64 {
	const interlaceAt = 28 // the offset of the interlace flag in a PNG file
	switch format {
	case "jpeg":
		return jpegBytesPerPixel(file, model)
	case "png":
		need := 4.0
		if model == color.RGBA64Model || model == color.NRGBA64Model || model == color.Gray16Model {
			// A 16-bit colour pixel needs 8 bytes. So does 16-bit gray, if it has transparency.
			need = 8
		}
		if file[interlaceAt] != 0 {
			need *= 2 // the decoder allocates an extra image for each interlace pass
		}
		return need
	}
	return 2 // a GIF needs one byte per pixel, and a second copy if it is interlaced
}

// jpegBytesPerPixel returns the memory that decoding a JPEG needs per pixel. Each colour sample
// takes one byte, or five in a progressive file. Colour models other than gray and YCbCr need a
// second, converted image.
func jpegBytesPerPixel(file []byte, model color.Model) float64 {
	need, progressive := jpegSamples(file)
	if progressive {
		need *= 5
	}
	if model != color.YCbCrModel && model != color.GrayModel {
		need += 4
	}
	return need
}

// jpegSamples returns the colour samples per pixel of a JPEG, and whether it is progressive. If it
// finds no frame header, it assumes the worst case: four samples, and progressive.
func jpegSamples(file []byte) (samples float64, progressive bool) {
	const baseline, progressiveFrame, firstWithoutLength, lastWithoutLength = 0xc0, 0xc2, 0xd0, 0xd9
	// A JPEG frame header lists its colour components from this offset, with three bytes each.
	const componentsAt = 10
	for rest := file[2:]; len(rest) > 4 && rest[0] == 0xff; {
		marker, end := rest[1], 2+int(binary.BigEndian.Uint16(rest[2:]))
		if end > len(rest) || marker < baseline || marker == 0xff ||
			marker >= firstWithoutLength && marker <= lastWithoutLength {
			break
		}
		if marker > progressiveFrame {
			rest = rest[end:]
			continue
		}
		sum, most := 0, 1
		for i := componentsAt + 1; i < end; i += 3 {
			n := int(rest[i]>>4) * int(rest[i]&0xf)
			sum, most = sum+n, max(most, n)
		}
		return float64(sum) / float64(most), marker == progressiveFrame
	}
	return 4, true
}
