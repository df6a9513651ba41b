package console

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"image"
	"image/color"
)

const (
	// maxPixels limits the time for decoding an image.
	maxPixels = 26_000_000
	// maxSide limits the buffers for rows. It is also the longest side that a JPEG can have.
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

// bytesPerPixel returns how much memory Go's decoders need at most.
func bytesPerPixel(file []byte, format string, model color.Model) float64 {
	const interlaceAt = 28 // in the header of a PNG
	switch format {
	case "jpeg":
		return jpegBytesPerPixel(file, model)
	case "png":
		need := 4.0
		if model == color.RGBA64Model || model == color.NRGBA64Model || model == color.Gray16Model {
			need = 8 // gray with transparency becomes a colour image
		}
		if file[interlaceAt] != 0 {
			need *= 2 // each pass is an image of its own
		}
		return need
	}
	return 2 // a GIF, and its copy if it is interlaced
}

// jpegBytesPerPixel counts a byte for each sample, and four more for its coefficient if the file is
// progressive. Colours other than gray and YCbCr are converted into a second image.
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

// jpegSamples returns the samples per pixel. It assumes the worst if it finds no frame header.
func jpegSamples(file []byte) (samples float64, progressive bool) {
	const baseline, progressiveFrame, firstWithoutLength, lastWithoutLength = 0xc0, 0xc2, 0xd0, 0xd9
	const componentsAt = 10 // offset of the components in a frame header; each has three bytes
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
